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
  - get
  - list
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
  - talosstorages
  verbs:
  - list
  - watch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosclusterconfigs/status
  - talosconfigpatches/status
  verbs:
  - patch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosconfigs
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosconfigs/status
  verbs:
  - patch
  - update
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - clusters
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machinepools
  - machines
  verbs:
  - list
  - watch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - ipam.cluster.x-k8s.io
  resources:
  - ipaddressclaims
  verbs:
  - create
  - get
- apiGroups:
  - ipam.cluster.x-k8s.io
  resources:
  - ipaddresses
  verbs:
  - get
