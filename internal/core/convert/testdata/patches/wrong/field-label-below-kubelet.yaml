# Node labels belong to machine, not to its kubelet.
# contract: v1.13
# machine-type: worker
# want: nodeLabels
machine:
  kubelet:
    nodeLabels:
      example.com/pool: a
