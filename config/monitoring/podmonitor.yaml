# For the Prometheus Operator. It needs rbac.yaml, and must be in the namespace of that file's Secret.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ichor
  namespace: monitoring
spec:
  namespaceSelector:
    matchNames: [ichor-bootstrap-system, ichor-controlplane-system, ichor-infrastructure-system]
  selector:
    matchLabels:
      control-plane: controller-manager
  # The alerts expect the jobs bootstrap-ichor and control-plane-ichor.
  jobLabel: cluster.x-k8s.io/provider
  podMetricsEndpoints:
  - port: metrics
    scheme: https
    # Keeps the namespace and cluster labels of the workload Cluster.
    honorLabels: true
    authorization:
      credentials:
        name: ichor-metrics-reader
        key: token
    tlsConfig:
      insecureSkipVerify: true
