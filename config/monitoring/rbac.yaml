# Lets Prometheus find the managers and read their metrics. The namespace monitoring and the ServiceAccount prometheus-k8s are those of
# kube-prometheus: replace them with yours.
#
# The managers' diagnostics certificates are self-signed, so Prometheus cannot verify who receives its token. It therefore sends that of
# a ServiceAccount that can do nothing else.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ichor-metrics-reader
  namespace: monitoring
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: ichor-metrics-reader
  namespace: monitoring
  annotations:
    kubernetes.io/service-account.name: ichor-metrics-reader
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ichor-metrics-reader
rules:
- nonResourceURLs: ["/metrics"]
  verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ichor-metrics-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-metrics-reader
subjects:
- kind: ServiceAccount
  name: ichor-metrics-reader
  namespace: monitoring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ichor-pod-discovery
rules:
- apiGroups: [""]
  resources: ["pods"]
  verbs: ["get", "list", "watch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-pod-discovery
  namespace: ichor-bootstrap-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-pod-discovery
subjects:
- kind: ServiceAccount
  name: prometheus-k8s
  namespace: monitoring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ichor-pod-discovery
  namespace: ichor-controlplane-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ichor-pod-discovery
subjects:
- kind: ServiceAccount
  name: prometheus-k8s
  namespace: monitoring
