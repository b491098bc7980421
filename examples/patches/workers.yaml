# For the workers of the demo cluster. The Role layer overrides the Cluster layer of every-machine.yaml.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: workers
  namespace: default
spec:
  layer: Role
  role: Worker
  clusterName: demo
  documents:
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "1048576"
          net.core.somaxconn: "4096"
