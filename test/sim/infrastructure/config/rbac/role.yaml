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
  - get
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
  - cluster.x-k8s.io
  resources:
  - clusters
  - machinepools
  verbs:
  - list
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machines
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simclusters
  - simmachinepools
  - simmachines
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simclusters/status
  - simmachinepools/status
  - simmachines/status
  verbs:
  - patch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simremediations
  verbs:
  - list
  - update
  - watch
