# On which disk?
# contract: v1.14
# machine-type: worker
# want: /provisioning/diskSelector
# want: disk selector
apiVersion: v1alpha1
kind: RawVolumeConfig
name: mayastor
provisioning:
  minSize: 100GiB
