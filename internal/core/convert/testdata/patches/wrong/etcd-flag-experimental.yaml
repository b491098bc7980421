# A check that Talos asks etcd for itself: with the flag in the config it starts no etcd.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/etcd/extraArgs/experimental-initial-corrupt-check
# want: is managed by Talos
# want: remove it
cluster:
  etcd:
    extraArgs:
      experimental-initial-corrupt-check: "true"
