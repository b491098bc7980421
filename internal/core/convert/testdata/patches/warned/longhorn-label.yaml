# Longhorn knows true and config.
# contract: v1.14
# machine-type: worker
# want: node.longhorn.io~1create-default-disk
# want: true or config
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.longhorn.io/create-default-disk: "yes"
