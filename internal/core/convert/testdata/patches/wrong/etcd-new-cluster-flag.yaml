# A leftover of a recovery, which would make a cluster of one of every member.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/force-new-cluster: is managed by Talos
cluster:
  etcd:
    extraArgs:
      force-new-cluster: "true"
