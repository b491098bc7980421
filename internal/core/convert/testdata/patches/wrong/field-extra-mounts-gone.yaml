# KubeletConfig has no mounts any more; volumes are documents of their own.
# contract: v1.14
# machine-type: worker
# want: /extraMounts
# want: UserVolumeConfig
apiVersion: v1alpha1
kind: KubeletConfig
extraMounts:
  - destination: /var/lib/longhorn
    type: bind
    source: /var/lib/longhorn
    options: [bind, rshared, rw]
