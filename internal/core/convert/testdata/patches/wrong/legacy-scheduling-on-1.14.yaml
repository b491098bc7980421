# Workloads on control planes, the old switch.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/allowSchedulingOnControlPlanes
# want: spec.allowSchedulingOnControlPlanes of the TalosClusterConfig
cluster:
  allowSchedulingOnControlPlanes: true
