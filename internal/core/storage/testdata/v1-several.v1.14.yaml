diskPath: /var/mnt/longhorn
nodeAnnotations:
  node.longhorn.io/default-disks-config: '[{"name":"longhorn","path":"/var/mnt/longhorn","diskType":"filesystem","allowScheduling":true,"tags":["nvme"]},{"name":"longhorn-hdd","path":"/var/mnt/longhorn-hdd","diskType":"filesystem","allowScheduling":true,"storageReserved":1073741824,"tags":["hdd"]}]'
nodeLabels:
  node.longhorn.io/create-default-disk: config
warnings: null
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
volumeType: partition
provisioning:
    diskSelector:
        match: disk.transport == "nvme" && !system_disk
    grow: true
    maxSize: 500GiB
filesystem:
    type: xfs
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn-hdd
volumeType: disk
provisioning:
    diskSelector:
        match: disk.rotational
filesystem:
    type: xfs
