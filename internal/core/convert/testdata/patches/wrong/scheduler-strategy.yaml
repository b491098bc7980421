# A strategy that the scheduler does not have.
# contract: v1.14
# machine-type: controlplane
# want: scoringStrategy
# want: MostAllocated
apiVersion: v1alpha1
kind: KubeSchedulerConfig
config:
  profiles:
    - schedulerName: default-scheduler
      pluginConfig:
        - name: NodeResourcesFit
          args:
            scoringStrategy:
              type: BinPacking
