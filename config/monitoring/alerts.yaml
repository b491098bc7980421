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
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-machine-never-joins
    - alert: IchorSecretsBundleUnusable
      expr: ichor_bootstrap_secrets_bundle_state{state=~"Missing|Invalid|Mismatch"} == 1
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: The secrets bundle of Cluster {{ $labels.cluster }} is in state {{ $labels.state }}. New machines get no config until you restore or fix it.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/secrets.md#missing-or-conflicting-secrets
    - alert: IchorCertificateExpiring
      expr: ichor_bootstrap_certificate_expiry_timestamp_seconds - time() < 30 * 86400
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: Certificate {{ $labels.certificate }} of Cluster {{ $labels.cluster }} expires within 30 days.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/secrets.md#expiring-certificates
    - alert: IchorBootstrapDataDeleted
      expr: increase(ichor_bootstrap_data_secrets_written_total{action="Recreated"}[1h]) > 0
      for: 0m
      labels:
        severity: info
      annotations:
        summary: Bootstrap data Secrets are being deleted before their machines join.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/talosconfig.md#bootstrap-data
    - alert: IchorRenderingSlow
      expr: histogram_quantile(0.99, rate(ichor_bootstrap_render_duration_seconds_bucket[10m])) > 0.25
      for: 15m
      labels:
        severity: info
      annotations:
        summary: Rendering a machine config takes more than 250 ms. Look for a large TalosConfigPatch.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/sizing.md#if-a-manager-is-still-slow-or-restarts
    - alert: IchorControlPlaneActionFailing
      expr: sum by (action) (rate(ichor_controlplane_actions_total{result="Failure"}[5m])) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Control-plane action {{ $labels.action }} keeps failing. Check status.plan of the TalosControlPlanes and the controller logs.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/reasons.md#control-plane-plan
    - alert: IchorControlPlaneEndpointDown
      expr: ichor_control_plane_endpoint_up == 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: The control-plane endpoint of Cluster {{ $labels.cluster }} is down. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#the-endpoint-is-down
    - alert: IchorClusterHeldElsewhere
      expr: ichor_cluster_held_elsewhere == 1
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Another manager holds Cluster {{ $labels.cluster }}, so it is paused here and gets no repairs or snapshots. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/move.md#take-a-cluster-over
    - alert: IchorNodeOperationFailed
      expr: ichor_nodes{reason=~"OperationFailed|OperationStuck"} > 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: A node operation in Cluster {{ $labels.cluster }} has failed or is stuck. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/taloscontrolplane.md#failures
    # IchorNodeOperationFailed covers the first two reasons, and RolloutStopped only repeats another.
    - alert: IchorNeedsUser
      expr: max by (namespace, cluster, reason) (ichor_needs_user{reason!~"OperationFailed|OperationStuck|RolloutStopped"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Ichor waits for you ({{ $labels.reason }}). Run kubectl get talosnodes,taloscontrolplanes -n {{ $labels.namespace }}, or look up the reason.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/reasons.md#condition-reasons
    - alert: IchorDrainBlocked
      expr: max by (namespace, cluster) (ichor_node_operation_step_age_seconds{step="Drain"}) > 900
      for: 0m
      labels:
        severity: warning
      annotations:
        summary: A drain in Cluster {{ $labels.cluster }} has lasted for over 15 minutes. Run kubectl get talosnodes -n {{ $labels.namespace }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-drain-is-blocked
    - alert: IchorNodeOperationBlocked
      expr: ichor_nodes{reason=~"EtcdUnsafe|StorageUnsafe|StorageBlocked|UpgradeUnsupported|ConfigInvalid"} > 0
      for: 2h
      labels:
        severity: warning
      annotations:
        summary: Node operations in Cluster {{ $labels.cluster }} are blocked ({{ $labels.reason }}). Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-rollout-is-stuck
    - alert: IchorNodesUnknown
      expr: sum by (namespace, cluster) (ichor_nodes{reason="NodesUnknown"}) > 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: Nodes of Cluster {{ $labels.cluster }} cannot be assessed, so their operations do not advance. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/talosclusterconfig.md#how-ichor-reaches-a-node
    - alert: IchorBootstrapManagerAbsent
      expr: absent(up{job="bootstrap-ichor"} == 1)
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: No bootstrap manager can be scraped. While it is down, new machines get no config. Check the Pods in ichor-bootstrap-system.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-manager-is-down
    - alert: IchorControlPlaneManagerAbsent
      expr: absent(up{job="control-plane-ichor"} == 1)
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: No control-plane manager can be scraped. While it is down, nothing is repaired or backed up. Check the Pods in ichor-controlplane-system.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-manager-is-down
    # The reason is OperationRunning during each retry, so the rule looks back further than an attempt takes.
    - alert: IchorNodeOperationPostponed
      expr: max by (namespace, cluster) (max_over_time(ichor_nodes{reason="OperationPostponed"}[1h])) > 0
      for: 2h
      labels:
        severity: warning
      annotations:
        summary: A node operation in Cluster {{ $labels.cluster }} keeps being undone and retried. Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/taloscontrolplane.md#postponed-operations
    - alert: IchorEvacuationStalled
      expr: sum by (namespace, cluster) (ichor_storage_evacuations{reason=~"EvacuationStalled|EvacuationBlocked|WaitingForCapacity|StorageUnknown|StorageUnsafe"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: A deleted Machine of Cluster {{ $labels.cluster }} cannot be evacuated. Check its StorageEvacuated condition.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-deletion-hangs
    - alert: IchorEtcdSnapshotStale
      expr: time() - max by (namespace, cluster) (ichor_etcd_snapshot_due_timestamp_seconds) > 3600
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: A scheduled etcd snapshot of Cluster {{ $labels.cluster }} is overdue. Check status.etcdSnapshot of its TalosControlPlane.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/etcd-backup.md#automatic-snapshots
    - alert: IchorEtcdNearlyFull
      expr: max by (namespace, cluster) (ichor_etcd_database_size_bytes / ichor_etcd_database_quota_bytes) > 0.85
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The etcd database of Cluster {{ $labels.cluster }} is near its quota. Check etcdDefragmentation, delete objects, or raise the quota.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/etcd-size.md#if-the-live-data-is-too-large
    # These four are for alertmanager.yaml. The label time makes each event an alert of its own.
    - alert: IchorRolloutStarted
      expr: count_values by (namespace, cluster) ("time", last_over_time(ichor_rollout_event_timestamp_seconds{event="RolloutStarted"}[10m]) > time() - 600)
      labels:
        severity: none
      annotations:
        summary: A rollout has started in Cluster {{ $labels.namespace }}/{{ $labels.cluster }}. Follow it with clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }} --watch
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/observability.md#chat-messages
    - alert: IchorRolloutNeedsUser
      expr: count_values by (namespace, cluster, reason) ("time", last_over_time(ichor_rollout_event_timestamp_seconds{event="RolloutNeedsUser"}[10m]) > time() - 600)
      labels:
        severity: none
      annotations:
        summary: The rollout in Cluster {{ $labels.namespace }}/{{ $labels.cluster }} needs you ({{ $labels.reason }}). Run clusterctl ichor plan -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-rollout-is-stuck
    - alert: IchorRolloutEnded
      expr: count_values by (namespace, cluster) ("time", last_over_time(ichor_rollout_event_timestamp_seconds{event="RolloutEnded"}[10m]) > time() - 600)
      labels:
        severity: none
      annotations:
        summary: The rollout in Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has ended. For its results, run clusterctl ichor history -n {{ $labels.namespace }} --cluster {{ $labels.cluster }}
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/observability.md#history
    # It outlasts the operation, because the node's alerts resolve a little later.
    - alert: IchorNodeDisrupted
      expr: max by (namespace, cluster, node) (max_over_time(ichor_node_disrupted[5m]))
      labels:
        severity: none
        instance: "{{ $labels.node }}"
      annotations:
        summary: Node {{ $labels.node }} of Cluster {{ $labels.cluster }} may be down as planned.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/observability.md#chat-messages
