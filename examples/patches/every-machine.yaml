# For every machine of the demo cluster (make demo). Later layers override this one: see workers.yaml.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: every-machine
  namespace: default
spec:
  layer: Cluster
  clusterName: demo
  documents:
    - kind: TimeSyncConfig
      timeSyncConfig:
        ntp:
          servers: [ntp.lab.example.com]
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "262144"
