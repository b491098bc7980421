# Longhorn ignores what is no JSON, without a word.
# contract: v1.14
# machine-type: worker
# want: node.longhorn.io~1default-disks-config
# want: JSON
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.longhorn.io/create-default-disk: config
annotations:
  node.longhorn.io/default-disks-config: "[{path: /var/mnt/longhorn, allowScheduling: true}]"
