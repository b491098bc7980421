# Nor etcd.
# contract: v1.13
# machine-type: worker
# want: etcd
# want: control plane
cluster:
  etcd:
    advertisedSubnets: [10.0.0.0/24]
