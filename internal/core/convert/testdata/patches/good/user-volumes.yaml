# NVMe for databases, spinning disks for backups, both encrypted.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: UserVolumeConfig
name: databases
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && !system_disk
  minSize: 200GiB
  maxSize: 80%
filesystem:
  type: xfs
  projectQuotaSupport: true
encryption:
  provider: luks2
  keys:
    - slot: 0
      nodeID: {}
mount:
  disableAccessTime: true
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: backups
provisioning:
  diskSelector:
    match: disk.rotational && disk.size > 4u * TB
  minSize: 1TiB
  grow: true
filesystem:
  type: ext4
encryption:
  provider: luks2
  keys:
    - slot: 0
      nodeID: {}
