# Nothing that Talos uses, and a password beside it.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/discovery-password
# want: remove it
cluster:
  etcd:
    extraArgs:
      discovery-user: etcd
      discovery-password: hunter2
