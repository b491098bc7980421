# Stripes need raid0 or raid10.
# contract: v1.14
# machine-type: worker
# want: stripes
apiVersion: v1alpha1
kind: LVMLogicalVolumeConfig
name: lv-data
type: linear
stripes: 2
provisioning:
  volumeGroup: vg-ssd
  maxSize: 100GiB
