# From the documentation of Kubernetes, where the other periods are off.
# contract: v1.13
# machine-type: worker
# want: /machine/kubelet/extraConfig/shutdownGracePeriodByPodPriority
# want: set both to 0s
machine:
  kubelet:
    extraConfig:
      shutdownGracePeriodByPodPriority:
        - priority: 100000
          shutdownGracePeriodSeconds: 10
        - priority: 0
          shutdownGracePeriodSeconds: 60
