# Shorter than what Talos leaves to critical pods: the kubelet does not start.
# contract: v1.14
# machine-type: worker
# want: /config/shutdownGracePeriod
# want: shutdownGracePeriodCriticalPods, which is 10s
# want: set both
apiVersion: v1alpha1
kind: KubeletConfig
config:
  shutdownGracePeriod: 5s
