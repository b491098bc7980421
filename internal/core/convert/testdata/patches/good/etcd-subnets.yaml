# etcd speaks on the back network only.
# contract: v1.14
# machine-type: controlplane
cluster:
  etcd:
    advertisedSubnets:
      - 10.250.0.0/24
    listenSubnets:
      - 10.250.0.0/24
      - 127.0.0.0/8
