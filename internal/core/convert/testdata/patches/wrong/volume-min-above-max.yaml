# The least is more than the most.
# contract: v1.14
# machine-type: worker
# want: min size is greater than max size
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 200GiB
  maxSize: 100GiB
