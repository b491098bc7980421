# A flag as it stands on a command line.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/--quota-backend-bytes
# want: write quota-backend-bytes
cluster:
  etcd:
    extraArgs:
      --quota-backend-bytes: "8589934592"
