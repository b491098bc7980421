# A unit that does not exist.
# contract: v1.14
# machine-type: worker
# want: /provisioning/minSize
# want: 10GiB
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 500Go
