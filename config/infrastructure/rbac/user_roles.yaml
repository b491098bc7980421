# Roles for a team's RoleBindings. They are not aggregated to view and edit, because an editor is root on the nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: viewer
rules:
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [taloshostclusters, taloshostclustertemplates, taloshostmachines, taloshostmachinetemplates, taloshosts]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: editor
rules:
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [taloshostclusters, taloshostclustertemplates, taloshostmachines, taloshostmachinetemplates, taloshosts]
  verbs: [create, delete, get, list, patch, update, watch]
