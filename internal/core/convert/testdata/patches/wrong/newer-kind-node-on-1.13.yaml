# KubeNodeConfig came with Talos 1.14; before it is machine.nodeLabels.
# contract: v1.13
# machine-type: worker
# want: KubeNodeConfig
# want: v1.14
# want: /machine/nodeLabels
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  example.com/pool: a
