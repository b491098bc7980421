# Two disks on one path.
# contract: v1.13
# machine-type: worker
# want: /machine/nodeAnnotations/node.longhorn.io~1default-disks-config
# want: /var/mnt/longhorn
machine:
  nodeLabels:
    node.longhorn.io/create-default-disk: config
  nodeAnnotations:
    node.longhorn.io/default-disks-config: '[{"path":"/var/mnt/longhorn","allowScheduling":true},{"path":"/var/mnt/longhorn","allowScheduling":true}]'
