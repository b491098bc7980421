# The address of the metrics without a scheme.
# contract: v1.12
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/listen-metrics-urls
# want: such as http://0.0.0.0:2381
cluster:
  etcd:
    extraArgs:
      listen-metrics-urls: 0.0.0.0:2381
