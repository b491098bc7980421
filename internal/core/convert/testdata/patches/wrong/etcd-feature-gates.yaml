# The feature gates of etcd: Talos 1.14 sets them itself.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/feature-gates
# want: is managed by Talos
cluster:
  etcd:
    extraArgs:
      feature-gates: InitialCorruptCheck=true,CompactHashCheck=true
