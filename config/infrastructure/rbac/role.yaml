---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: manager-role
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - delete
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
  verbs:
  - list
  - watch
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosstorages
  verbs:
  - list
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - clusters
  - machines
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes
  verbs:
  - get
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - taloshostclusters
  verbs:
  - create
  - list
  - watch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - taloshostclusters/status
  - taloshostmachines/status
  - taloshosts/status
  verbs:
  - patch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - taloshostmachines
  - taloshosts
  verbs:
  - get
  - list
  - patch
  - watch
