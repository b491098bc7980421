# How large?
# contract: v1.14
# machine-type: worker
# want: /provisioning
# want: min size or max size
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
