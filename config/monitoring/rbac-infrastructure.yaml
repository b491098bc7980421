# Add this to rbac.yaml if the infrastructure provider is installed.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-pod-discovery
  namespace: ichor-infrastructure-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-pod-discovery
subjects:
- kind: ServiceAccount
  name: prometheus-k8s
  namespace: monitoring
