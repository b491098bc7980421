# Batch cluster: fill nodes one after the other, so that idle ones can be switched off.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeSchedulerConfig
config:
  apiVersion: kubescheduler.config.k8s.io/v1
  kind: KubeSchedulerConfiguration
  profiles:
    - schedulerName: default-scheduler
      plugins:
        score:
          disabled:
            - name: NodeResourcesBalancedAllocation
          enabled:
            - name: NodeResourcesFit
              weight: 5
      pluginConfig:
        - name: NodeResourcesFit
          args:
            scoringStrategy:
              type: MostAllocated
              resources:
                - name: cpu
                  weight: 1
                - name: memory
                  weight: 1
                - name: nvidia.com/gpu
                  weight: 8
