# disk. is missing before size.
# contract: v1.14
# machine-type: worker
# want: match
# want: size
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: size > 100u * GB
  minSize: 10GiB
