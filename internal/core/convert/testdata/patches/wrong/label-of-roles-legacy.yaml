# The same before 1.14, with a label of Kubernetes' own.
# contract: v1.13
# machine-type: worker
# want: /machine/nodeLabels/kubernetes.io~1role
# want: another prefix
machine:
  nodeLabels:
    kubernetes.io/role: storage
