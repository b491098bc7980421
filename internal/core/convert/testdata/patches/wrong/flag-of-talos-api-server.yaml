# An etcd outside of Talos' own.
# contract: v1.12
# machine-type: controlplane
# want: /cluster/apiServer/extraArgs/etcd-servers
# want: remove it
cluster:
  apiServer:
    extraArgs:
      etcd-servers: https://10.0.0.20:2379
