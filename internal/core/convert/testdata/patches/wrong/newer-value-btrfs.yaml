# btrfs came with Talos 1.14.
# contract: v1.13
# machine-type: worker
# want: btrfs
# want: v1.14
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
filesystem:
  type: btrfs
