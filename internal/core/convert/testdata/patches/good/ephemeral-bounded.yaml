# Leave half of the system disk to the storage system.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
provisioning:
  diskSelector:
    match: system_disk
  minSize: 40GB
  maxSize: 128GB
  grow: false
---
apiVersion: v1alpha1
kind: RawVolumeConfig
name: linstor
provisioning:
  diskSelector:
    match: system_disk
  minSize: 100GB
  maxSize: -20GiB
