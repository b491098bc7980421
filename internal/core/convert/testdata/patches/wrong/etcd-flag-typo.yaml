# A letter is missing, and no etcd of the control plane would start again.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/election-timout: etcd 3.6 has no such flag
# want: did you mean election-timeout?
cluster:
  etcd:
    extraArgs:
      election-timout: "5000"
