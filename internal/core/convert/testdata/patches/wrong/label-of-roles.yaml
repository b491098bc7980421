# A worker may not give itself a role.
# contract: v1.14
# machine-type: worker
# want: node-role.kubernetes.io~1worker
# want: put it on the Machine
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node-role.kubernetes.io/worker: ""
