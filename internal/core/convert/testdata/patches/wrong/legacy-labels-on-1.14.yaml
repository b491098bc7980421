# So have the node's labels.
# contract: v1.14
# machine-type: worker
# want: /machine/nodeLabels
# want: KubeNodeConfig (labels)
machine:
  nodeLabels:
    example.com/pool: a
