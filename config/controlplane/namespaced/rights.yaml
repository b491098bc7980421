# Grants the manager's permissions in one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-controlplane-manager-rolebinding
  namespace: my-clusters
  labels:
    cluster.x-k8s.io/provider: control-plane-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-controlplane-manager-role
subjects:
- kind: ServiceAccount
  name: ichor-controlplane-manager
  namespace: ichor-controlplane-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-controlplane-infrastructure-rolebinding
  namespace: my-clusters
  labels:
    cluster.x-k8s.io/provider: control-plane-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-controlplane-infrastructure-role
subjects:
- kind: ServiceAccount
  name: ichor-controlplane-manager
  namespace: ichor-controlplane-system
---
# CRDs are cluster-scoped. The manager reads them to find the API version that implements the Cluster API contract.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ichor-controlplane-definitions-role
  labels:
    cluster.x-k8s.io/provider: control-plane-ichor
rules:
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ichor-controlplane-definitions-rolebinding
  labels:
    cluster.x-k8s.io/provider: control-plane-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-controlplane-definitions-role
subjects:
- kind: ServiceAccount
  name: ichor-controlplane-manager
  namespace: ichor-controlplane-system
---
# Authenticating and authorizing metrics requests needs cluster-scoped permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ichor-controlplane-auth-delegator
  labels:
    cluster.x-k8s.io/provider: control-plane-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: ichor-controlplane-manager
  namespace: ichor-controlplane-system
