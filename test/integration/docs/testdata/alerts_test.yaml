# Unit tests for promtool. TestAlertsPassPromtool extracts rules.yaml from config/monitoring/alerts.yaml.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
- name: a manager is down, while one replica of the other is enough
  interval: 1m
  input_series:
  - series: up{job="bootstrap-ichor",instance="1"}
    values: 1x10 0x30
  - series: up{job="control-plane-ichor",instance="1"}
    values: 0x40
  - series: up{job="control-plane-ichor",instance="2"}
    values: 1x40
  alert_rule_test:
  - {eval_time: 15m, alertname: IchorBootstrapManagerAbsent, exp_alerts: []}
  - eval_time: 25m
    alertname: IchorBootstrapManagerAbsent
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: No bootstrap manager can be scraped. While it is down, new machines get no config. Check the Pods in ichor-bootstrap-system.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-manager-is-down
  - {eval_time: 25m, alertname: IchorControlPlaneManagerAbsent, exp_alerts: []}

- name: a manager has no Pod
  interval: 1m
  input_series:
  - series: up{job="bootstrap-ichor"}
    values: 1x20
  alert_rule_test:
  - {eval_time: 15m, alertname: IchorBootstrapManagerAbsent, exp_alerts: []}
  - eval_time: 15m
    alertname: IchorControlPlaneManagerAbsent
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: No control-plane manager can be scraped. While it is down, nothing is repaired or backed up. Check the Pods in ichor-controlplane-system.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-manager-is-down

- name: an operation is stuck
  interval: 1m
  input_series:
  - series: ichor_nodes{namespace="team",cluster="a",reason="OperationStuck"}
    values: 1x10
  - series: ichor_nodes{namespace="team",cluster="b",reason="OperationRunning"}
    values: 1x10
  alert_rule_test:
  - {eval_time: 4m, alertname: IchorNodeOperationFailed, exp_alerts: []}
  - eval_time: 6m
    alertname: IchorNodeOperationFailed
    exp_alerts:
    - exp_labels: {severity: critical, namespace: team, cluster: a, reason: OperationStuck}
      exp_annotations:
        summary: A node operation in Cluster a has failed or is stuck. Run clusterctl ichor plan -n team --cluster a
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/taloscontrolplane.md#failures

- name: a Longhorn volume needs the user
  interval: 1m
  input_series:
  - series: ichor_nodes{namespace="team",cluster="a",reason="StorageBlocked"}
    values: 1x130
  alert_rule_test:
  - eval_time: 125m
    alertname: IchorNodeOperationBlocked
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a, reason: StorageBlocked}
      exp_annotations:
        summary: Node operations in Cluster a are blocked (StorageBlocked). Run clusterctl ichor plan -n team --cluster a
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-rollout-is-stuck

- name: a volume is lost, which the node and its control plane both report
  interval: 1m
  input_series:
  - series: ichor_needs_user{kind="TalosNode",namespace="team",cluster="a",reason="VolumeLost"}
    values: 1x20
  - series: ichor_needs_user{kind="TalosControlPlane",namespace="team",cluster="a",reason="VolumeLost"}
    values: 1x20
  - series: ichor_needs_user{kind="TalosControlPlane",namespace="team",cluster="a",reason="RolloutStopped"}
    values: 1x20
  alert_rule_test:
  - {eval_time: 14m, alertname: IchorNeedsUser, exp_alerts: []}
  - eval_time: 16m
    alertname: IchorNeedsUser
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a, reason: VolumeLost}
      exp_annotations:
        summary: Ichor waits for you (VolumeLost). Run kubectl get talosnodes,taloscontrolplanes -n team, or look up the reason.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/reasons.md#condition-reasons

- name: a drain is blocked
  interval: 1m
  input_series:
  - series: ichor_node_operation_step_age_seconds{namespace="team",cluster="a",step="Drain"}
    values: 0+60x20
  alert_rule_test:
  - {eval_time: 14m, alertname: IchorDrainBlocked, exp_alerts: []}
  - eval_time: 16m
    alertname: IchorDrainBlocked
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: A drain in Cluster a has lasted for over 15 minutes. Run kubectl get talosnodes -n team
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-drain-is-blocked

- name: an endpoint is down
  interval: 1m
  input_series:
  - series: ichor_control_plane_endpoint_up{namespace="team",cluster="a"}
    values: 1 1 0x5
  - series: ichor_control_plane_endpoint_up{namespace="team",cluster="b"}
    values: 1x7
  alert_rule_test:
  - {eval_time: 2m, alertname: IchorControlPlaneEndpointDown, exp_alerts: []}
  - eval_time: 3m
    alertname: IchorControlPlaneEndpointDown
    exp_alerts:
    - exp_labels: {severity: critical, namespace: team, cluster: a}
      exp_annotations:
        summary: The control-plane endpoint of Cluster a is down. Run clusterctl ichor plan -n team --cluster a
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#the-endpoint-is-down

- name: no node can be assessed
  interval: 1m
  input_series:
  - series: ichor_nodes{namespace="team",cluster="a",reason="NodesUnknown"}
    values: 5x40
  alert_rule_test:
  - {eval_time: 20m, alertname: IchorNodesUnknown, exp_alerts: []}
  - eval_time: 35m
    alertname: IchorNodesUnknown
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: Nodes of Cluster a cannot be assessed, so their operations do not advance. Run clusterctl ichor plan -n team --cluster a
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/talosclusterconfig.md#how-ichor-reaches-a-node

- name: an operation is postponed after every drain, and another only once
  interval: 1m
  input_series:
  - series: ichor_nodes{namespace="team",cluster="a",reason="OperationPostponed"}
    values: 1x4 stale _x29 1x4 stale _x29 1x4 stale _x29 1x4 stale _x29
  - series: ichor_nodes{namespace="team",cluster="b",reason="OperationPostponed"}
    values: 1x4 stale
  alert_rule_test:
  - {eval_time: 110m, alertname: IchorNodeOperationPostponed, exp_alerts: []}
  - eval_time: 125m
    alertname: IchorNodeOperationPostponed
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: A node operation in Cluster a keeps being undone and retried. Run clusterctl ichor plan -n team --cluster a
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/kinds/taloscontrolplane.md#postponed-operations

- name: an evacuation stalls, and another advances
  interval: 1m
  input_series:
  - series: ichor_storage_evacuations{namespace="team",cluster="a",reason="EvacuationStalled"}
    values: 1x20 stale
  - series: ichor_storage_evacuations{namespace="team",cluster="b",reason="Evacuating"}
    values: 1x30
  alert_rule_test:
  - {eval_time: 10m, alertname: IchorEvacuationStalled, exp_alerts: []}
  - eval_time: 20m
    alertname: IchorEvacuationStalled
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: A deleted Machine of Cluster a cannot be evacuated. Check its StorageEvacuated condition.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/troubleshooting.md#a-deletion-hangs
  - {eval_time: 25m, alertname: IchorEvacuationStalled, exp_alerts: []}

- name: a snapshot is overdue until it succeeds, and a daily one is not due yet
  interval: 1m
  input_series:
  - series: ichor_etcd_snapshot_due_timestamp_seconds{namespace="team",cluster="a"}
    values: 600x100 21600x20
  - series: ichor_etcd_snapshot_due_timestamp_seconds{namespace="team",cluster="b"}
    values: 86400x120
  alert_rule_test:
  - {eval_time: 80m, alertname: IchorEtcdSnapshotStale, exp_alerts: []}
  - eval_time: 90m
    alertname: IchorEtcdSnapshotStale
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: A scheduled etcd snapshot of Cluster a is overdue. Check status.etcdSnapshot of its TalosControlPlane.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/etcd-backup.md#automatic-snapshots
  - {eval_time: 110m, alertname: IchorEtcdSnapshotStale, exp_alerts: []}

- name: another manager takes a cluster, which is then taken back
  interval: 1m
  input_series:
  - series: ichor_cluster_held_elsewhere{namespace="team",cluster="c"}
    values: 0x5 1x10 0x10
  alert_rule_test:
  - {eval_time: 5m, alertname: IchorClusterHeldElsewhere, exp_alerts: []}
  - eval_time: 10m
    alertname: IchorClusterHeldElsewhere
    exp_alerts:
    - exp_labels: {severity: critical, namespace: team, cluster: c}
      exp_annotations:
        summary: Another manager holds Cluster c, so it is paused here and gets no repairs or snapshots. Run clusterctl ichor plan -n team --cluster c
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/move.md#take-a-cluster-over
  - {eval_time: 20m, alertname: IchorClusterHeldElsewhere, exp_alerts: []}

- name: a database stays near its quota, and another is defragmented in time
  interval: 1m
  input_series:
  - series: ichor_etcd_database_size_bytes{namespace="team",cluster="a"}
    values: 90x30
  - series: ichor_etcd_database_size_bytes{namespace="team",cluster="b"}
    values: 90x3 20x26
  - series: ichor_etcd_database_quota_bytes{namespace="team",cluster="a"}
    values: 100x30
  - series: ichor_etcd_database_quota_bytes{namespace="team",cluster="b"}
    values: 100x30
  alert_rule_test:
  - eval_time: 15m
    alertname: IchorEtcdNearlyFull
    exp_alerts:
    - exp_labels: {severity: warning, namespace: team, cluster: a}
      exp_annotations:
        summary: The etcd database of Cluster a is near its quota. Check etcdDefragmentation, delete objects, or raise the quota.
        runbook_url: https://github.com/maesh-dev/ichor/blob/main/docs/how-to/etcd-size.md#if-the-live-data-is-too-large
