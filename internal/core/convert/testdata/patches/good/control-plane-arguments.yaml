# Busy control plane: limits of the API server, faster failover, metrics for Prometheus, resources.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  max-requests-inflight: "800"
  max-mutating-requests-inflight: "400"
  event-ttl: 3h
  default-not-ready-toleration-seconds: "60"
  default-unreachable-toleration-seconds: "60"
  feature-gates:
    - MutatingAdmissionPolicy=true
  runtime-config: admissionregistration.k8s.io/v1beta1=true
certExtraSANs:
  - api.corp.example.com
  - 10.12.0.10
resources:
  requests:
    cpu: "1"
    memory: 2Gi
env:
  GOGC: "75"
---
apiVersion: v1alpha1
kind: KubeControllerManagerConfig
extraArgs:
  bind-address: 0.0.0.0
  node-monitor-grace-period: 30s
  terminated-pod-gc-threshold: "500"
resources:
  requests:
    memory: 512Mi
---
apiVersion: v1alpha1
kind: KubeSchedulerConfig
extraArgs:
  bind-address: 0.0.0.0
---
cluster:
  etcd:
    extraArgs:
      listen-metrics-urls: http://0.0.0.0:2381
      quota-backend-bytes: "8589934592"
