# Longer for critical pods, within what Talos gives all pods.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeletConfig
config:
  shutdownGracePeriodCriticalPods: 20s
