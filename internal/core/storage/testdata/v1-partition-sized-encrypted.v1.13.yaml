diskPath: /var/mnt/longhorn
nodeAnnotations:
  node.longhorn.io/default-disks-config: '[{"name":"longhorn","path":"/var/mnt/longhorn","diskType":"filesystem","allowScheduling":true}]'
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
    minSize: 10GiB
    maxSize: 500GiB
filesystem:
    type: ext4
encryption:
    provider: luks2
    keys:
        - slot: 0
          tpm: {}
        - slot: 1
          kms:
            endpoint: https://kms.example.com:4443
        - slot: 2
          nodeID: {}
