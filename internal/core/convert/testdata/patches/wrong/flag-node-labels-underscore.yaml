# Labels of the kubelet, by a flag with an underscore.
# contract: v1.14
# machine-type: worker
# want: /extraArgs/node_labels
# want: write node-labels
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs:
  node_labels: node-role.kubernetes.io/storage=
