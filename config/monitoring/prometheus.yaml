# The equivalent of podmonitor.yaml for a Prometheus without the operator. Mount the Secret of rbac.yaml at the path below.
scrape_configs:
- job_name: ichor
  scheme: https
  honor_labels: true
  authorization:
    credentials_file: /etc/prometheus/secrets/ichor-metrics-reader/token
  tls_config:
    insecure_skip_verify: true
  kubernetes_sd_configs:
  - role: pod
    namespaces:
      names: [ichor-bootstrap-system, ichor-controlplane-system, ichor-infrastructure-system]
  relabel_configs:
  - action: keep
    source_labels: [__meta_kubernetes_pod_label_control_plane, __meta_kubernetes_pod_container_port_name]
    regex: controller-manager;metrics
  - source_labels: [__meta_kubernetes_pod_label_cluster_x_k8s_io_provider]
    target_label: job
