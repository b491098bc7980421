# Large nodes: more pods, room for the system, earlier eviction, image clean-up, graceful shutdown.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: 250
  podPidsLimit: 4096
  evictionHard:
    memory.available: 1Gi
    nodefs.available: "10%"
    nodefs.inodesFree: "5%"
    imagefs.available: "15%"
  evictionSoft:
    memory.available: 2Gi
  evictionSoftGracePeriod:
    memory.available: 1m30s
  systemReserved:
    cpu: 500m
    memory: 1Gi
    ephemeral-storage: 2Gi
  kubeReserved:
    cpu: 500m
    memory: 1Gi
  imageGCHighThresholdPercent: 75
  imageGCLowThresholdPercent: 60
  imageMinimumGCAge: 5m
  shutdownGracePeriod: 60s
  shutdownGracePeriodCriticalPods: 10s
  serializeImagePulls: false
  maxParallelImagePulls: 8
  containerLogMaxSize: 50Mi
  containerLogMaxFiles: 5
