# Sizes are unsigned: 100u.
# contract: v1.14
# machine-type: worker
# want: match
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: disk.size > 100 * GB
  minSize: 10GiB
