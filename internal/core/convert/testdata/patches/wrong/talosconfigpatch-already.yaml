# Already converted.
# contract: v1.14
# machine-type: worker
# want: is already a TalosConfigPatch
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: sysctls
spec:
  layer: Cluster
  documents:
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.swappiness: "10"
