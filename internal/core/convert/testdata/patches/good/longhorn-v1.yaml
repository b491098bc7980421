# Longhorn on a disk of its own: volume, node label and disk annotation, kernel module for encrypted volumes.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && !system_disk
  minSize: 100GiB
filesystem:
  type: xfs
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.longhorn.io/create-default-disk: config
annotations:
  node.longhorn.io/default-disks-config: '[{"path":"/var/mnt/longhorn","allowScheduling":true,"storageReserved":21474836480,"tags":["nvme"]}]'
  node.longhorn.io/default-node-tags: '["storage","fast"]'
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: dm_crypt
