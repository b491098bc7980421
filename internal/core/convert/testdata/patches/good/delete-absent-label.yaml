# One file for old and new clusters: the label to remove is not in the config of every machine.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  example.com/left-over:
    $patch: delete
