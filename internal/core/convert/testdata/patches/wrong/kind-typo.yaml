# Plural where there is none.
# contract: v1.14
# machine-type: worker
# want: UserVolumesConfig
# want: did you mean UserVolumeConfig
apiVersion: v1alpha1
kind: UserVolumesConfig
name: data
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
