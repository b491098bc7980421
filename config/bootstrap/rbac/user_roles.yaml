# Roles for a team's RoleBindings. They are not aggregated to view and edit, because an editor is root on the nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: viewer
rules:
- apiGroups: [bootstrap.ichor.maesh.dev]
  resources: [talosclusterconfigs, talosconfigpatches, talosconfigs, talosconfigtemplates, talosstorages]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: editor
rules:
- apiGroups: [bootstrap.ichor.maesh.dev]
  resources: [talosclusterconfigs, talosconfigpatches, talosconfigs, talosconfigtemplates, talosstorages]
  verbs: [create, delete, get, list, patch, update, watch]
