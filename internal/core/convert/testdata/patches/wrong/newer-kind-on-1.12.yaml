# KubeletConfig came with Talos 1.14.
# contract: v1.12
# machine-type: worker
# want: KubeletConfig
# want: v1.14
# want: /machine/kubelet
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: 250
