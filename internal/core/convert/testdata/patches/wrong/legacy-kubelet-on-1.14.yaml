# The kubelet has a separate document now.
# contract: v1.14
# machine-type: worker
# want: /machine/kubelet/extraConfig
# want: KubeletConfig (config)
machine:
  kubelet:
    extraConfig:
      maxPods: 250
