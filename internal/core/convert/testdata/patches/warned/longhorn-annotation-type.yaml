# Sizes are numbers of bytes: text makes Longhorn ignore the whole annotation.
# contract: v1.14
# machine-type: worker
# want: node.longhorn.io~1default-disks-config
# want: storageReserved
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.longhorn.io/create-default-disk: config
annotations:
  node.longhorn.io/default-disks-config: '[{"path":"/var/mnt/longhorn","allowScheduling":true,"storageReserved":"20Gi"}]'
