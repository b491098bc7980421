# Grants the manager's permissions in one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-bootstrap-manager-rolebinding
  namespace: my-clusters
  labels:
    cluster.x-k8s.io/provider: bootstrap-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-bootstrap-manager-role
subjects:
- kind: ServiceAccount
  name: ichor-bootstrap-manager
  namespace: ichor-bootstrap-system
---
# Allows labeling referenced ConfigMaps. See ../rbac/move_label_role.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-bootstrap-move-label-rolebinding
  namespace: my-clusters
  labels:
    cluster.x-k8s.io/provider: bootstrap-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-bootstrap-move-label-role
subjects:
- kind: ServiceAccount
  name: ichor-bootstrap-manager
  namespace: ichor-bootstrap-system
---
# Authenticating and authorizing metrics requests needs cluster-scoped permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ichor-bootstrap-auth-delegator
  labels:
    cluster.x-k8s.io/provider: bootstrap-ichor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: ichor-bootstrap-manager
  namespace: ichor-bootstrap-system
