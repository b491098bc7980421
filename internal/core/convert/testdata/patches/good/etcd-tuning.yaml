# etcd on slow disks and a wide network: metrics, room, longer elections, checks of its data at intervals.
# contract: v1.14
# machine-type: controlplane
cluster:
  etcd:
    extraArgs:
      listen-metrics-urls: http://0.0.0.0:2381
      metrics: extensive
      log-level: warn
      quota-backend-bytes: 8589934592
      max-request-bytes: "10485760"
      snapshot-count: "10000"
      heartbeat-interval: "250"
      election-timeout: "2500"
      auto-compaction-mode: periodic
      auto-compaction-retention: 8h
      corrupt-check-time: 12h
