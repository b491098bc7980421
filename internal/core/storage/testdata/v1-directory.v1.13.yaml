diskPath: /var/mnt/longhorn
nodeAnnotations:
  node.longhorn.io/default-disks-config: '[{"name":"longhorn","path":"/var/mnt/longhorn","diskType":"filesystem","allowScheduling":true,"storageReserved":10737418240,"tags":["example.com/nvme","ssd"]}]'
  node.longhorn.io/default-node-tags: '["fast","storage"]'
nodeLabels:
  node.longhorn.io/create-default-disk: config
warnings: null
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
volumeType: directory
