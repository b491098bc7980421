# Grants the manager's permissions in one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-infrastructure-manager-rolebinding
  namespace: my-clusters
  labels:
    cluster.x-k8s.io/provider: infrastructure-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-infrastructure-manager-role
subjects:
- kind: ServiceAccount
  name: ichor-infrastructure-manager
  namespace: ichor-infrastructure-system
---
# Authenticating and authorizing metrics requests needs cluster-scoped permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ichor-infrastructure-auth-delegator
  labels:
    cluster.x-k8s.io/provider: infrastructure-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: ichor-infrastructure-manager
  namespace: ichor-infrastructure-system
