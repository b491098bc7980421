# One volume group over all SATA SSDs: a mirrored volume for data, a striped one for scratch.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: LVMVolumeGroupConfig
name: vg-ssd
provisioning:
  volumeSelector:
    match: disk.transport == "sata" && !disk.rotational
---
apiVersion: v1alpha1
kind: LVMLogicalVolumeConfig
name: lv-data
type: raid1
mirrors: 1
provisioning:
  volumeGroup: vg-ssd
  minSize: 50GiB
  maxSize: 200GiB
---
apiVersion: v1alpha1
kind: LVMLogicalVolumeConfig
name: lv-scratch
type: raid0
stripes: 2
provisioning:
  volumeGroup: vg-ssd
  maxSize: 20%
