---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: manager-role
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - create
  - get
  - list
  - update
  - watch
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
  - get
  - list
  - patch
  - watch
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - list
  - watch
- apiGroups:
  - authentication.k8s.io
  resources:
  - tokenreviews
  verbs:
  - create
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosclusterconfigs
  - talosconfigpatches
  - talosconfigtemplates
  - talosstorages
  verbs:
  - list
  - watch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosclusterconfigs/status
  - talosconfigpatches/status
  - talosstorages/status
  verbs:
  - patch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosconfigs
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - clusters
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - clusters/status
  - machines/status
  verbs:
  - patch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machinedeployments
  - machinesets
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machinedrainrules
  verbs:
  - create
  - get
  - list
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machinehealthchecks
  - machinepools
  verbs:
  - list
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machines
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - talosconsents
  verbs:
  - delete
  - get
  - list
  - watch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes/finalizers
  verbs:
  - update
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes/status
  - talosnodes/status
  verbs:
  - patch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - taloshistories
  verbs:
  - create
  - delete
  - list
  - update
  - watch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - talosnodes
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
