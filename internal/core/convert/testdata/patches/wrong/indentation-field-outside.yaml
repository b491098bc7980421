# The selector stands beside provisioning, not in it.
# contract: v1.14
# machine-type: worker
# want: diskSelector
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  minSize: 10GiB
diskSelector:
  match: "!system_disk"
