# For the Prometheus Operator. Without it, use the content of spec as a rule file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ichor
spec:
  groups:
  - name: ichor
    rules:
    - alert: IchorConfigRenderFailing
      expr: sum by (reason) (ichor_bootstrap_object_conditions{kind="TalosConfig",condition="ConfigRendered",status="False",reason!="WaitingForInputs"}) > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: Machine configs cannot be rendered ({{ $labels.reason }}). Check the conditions of the TalosConfigs.
    - alert: IchorSecretsBundleUnusable
      expr: ichor_bootstrap_secrets_bundle_state{state=~"Missing|Invalid|Mismatch"} == 1
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: The secrets bundle of Cluster {{ $labels.cluster }} is in state {{ $labels.state }}. New machines get no config until you restore or fix it.
    - alert: IchorCertificateExpiring
      expr: ichor_bootstrap_certificate_expiry_timestamp_seconds - time() < 30 * 86400
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: Certificate {{ $labels.certificate }} of Cluster {{ $labels.cluster }} expires within 30 days.
    - alert: IchorBootstrapDataDeleted
      expr: increase(ichor_bootstrap_data_secrets_written_total{action="Recreated"}[1h]) > 0
      for: 0m
      labels:
        severity: info
      annotations:
        summary: Bootstrap data Secrets are being deleted before their machines join.
    - alert: IchorRenderingSlow
      expr: histogram_quantile(0.99, rate(ichor_bootstrap_render_duration_seconds_bucket[10m])) > 0.25
      for: 15m
      labels:
        severity: info
      annotations:
        summary: Rendering a machine config takes more than 250 ms. Look for a large TalosConfigPatch.
    - alert: IchorControlPlaneActionFailing
      expr: sum by (action) (rate(ichor_controlplane_actions_total{result="Failure"}[5m])) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Control-plane action {{ $labels.action }} keeps failing. Check status.plan of the TalosControlPlanes and the controller logs.
    - alert: IchorControlPlaneEndpointDown
      expr: ichor_control_plane_endpoint_up == 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: The control-plane endpoint of Cluster {{ $labels.cluster }} is down. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorClusterHeldElsewhere
      expr: ichor_cluster_held_elsewhere == 1
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Another manager holds Cluster {{ $labels.cluster }}, so it is paused here and gets no repairs or snapshots. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorNodeOperationFailed
      expr: ichor_nodes{reason=~"OperationFailed|OperationStuck"} > 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: A node operation in Cluster {{ $labels.cluster }} has failed or is stuck. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorNodeOperationBlocked
      expr: ichor_nodes{reason=~"EtcdUnsafe|StorageUnsafe|StorageBlocked|UpgradeUnsupported|ConfigInvalid"} > 0
      for: 2h
      labels:
        severity: warning
      annotations:
        summary: Node operations in Cluster {{ $labels.cluster }} are blocked ({{ $labels.reason }}). Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorNodesUnknown
      expr: sum by (namespace, cluster) (ichor_nodes{reason="NodesUnknown"}) > 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: Nodes of Cluster {{ $labels.cluster }} cannot be assessed, so their operations do not advance. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorBootstrapManagerAbsent
      expr: absent(up{job="bootstrap-ichor"} == 1)
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: No bootstrap manager can be scraped. While it is down, new machines get no config. Check the Pods in ichor-bootstrap-system.
    - alert: IchorControlPlaneManagerAbsent
      expr: absent(up{job="control-plane-ichor"} == 1)
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: No control-plane manager can be scraped. While it is down, nothing is repaired or backed up. Check the Pods in ichor-controlplane-system.
    # The reason is OperationRunning during each retry, so the rule looks back further than an attempt takes.
    - alert: IchorNodeOperationPostponed
      expr: max by (namespace, cluster) (max_over_time(ichor_nodes{reason="OperationPostponed"}[1h])) > 0
      for: 2h
      labels:
        severity: warning
      annotations:
        summary: A node operation in Cluster {{ $labels.cluster }} keeps being undone and retried. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
    - alert: IchorEvacuationStalled
      expr: sum by (namespace, cluster) (ichor_storage_evacuations{reason=~"EvacuationStalled|EvacuationBlocked|WaitingForCapacity|StorageUnknown|StorageUnsafe"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: A deleted Machine of Cluster {{ $labels.cluster }} cannot be evacuated. Check its StorageEvacuated condition.
    - alert: IchorEtcdSnapshotStale
      expr: time() - max by (namespace, cluster) (ichor_etcd_snapshot_due_timestamp_seconds) > 3600
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: A scheduled etcd snapshot of Cluster {{ $labels.cluster }} is overdue. Check status.etcdSnapshot of its TalosControlPlane.
    - alert: IchorEtcdNearlyFull
      expr: max by (namespace, cluster) (ichor_etcd_database_size_bytes / ichor_etcd_database_quota_bytes) > 0.85
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The etcd database of Cluster {{ $labels.cluster }} is near its quota. Check etcdDefragmentation, delete objects, or raise the quota.
