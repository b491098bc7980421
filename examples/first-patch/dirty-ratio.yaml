# A Role patch for every worker of the cluster demo.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: dirty-ratio
  namespace: default
spec:
  layer: Role
  role: Worker
  clusterName: demo
  documents:
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.dirty_ratio: "10"
