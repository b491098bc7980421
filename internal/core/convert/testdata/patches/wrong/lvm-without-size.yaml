# A logical volume must end somewhere.
# contract: v1.14
# machine-type: worker
# want: /provisioning
# want: maxSize
apiVersion: v1alpha1
kind: LVMLogicalVolumeConfig
name: lv-data
type: linear
provisioning:
  volumeGroup: vg-ssd
