# The API server given etcd's keys.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/apiServer/extraVolumes/0/hostPath
# want: which is reserved for Talos
cluster:
  apiServer:
    extraVolumes:
      - hostPath: /system/secrets/etcd
        mountPath: /etc/etcd
        readonly: true
