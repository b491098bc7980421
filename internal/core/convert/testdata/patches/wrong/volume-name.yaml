# Underscores are not allowed in the names of volumes.
# contract: v1.14
# machine-type: worker
# want: name
# want: hyphens
apiVersion: v1alpha1
kind: UserVolumeConfig
name: postgres_data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
