# Talos makes no ZFS.
# contract: v1.14
# machine-type: worker
# want: filesystem
# want: xfs
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
filesystem:
  type: zfs
