# The object of another provider with the patch inside.
# contract: v1.13
# machine-type: worker
# want: TalosConfigTemplate
apiVersion: bootstrap.cluster.x-k8s.io/v1alpha3
kind: TalosConfigTemplate
metadata:
  name: workers
spec:
  template:
    spec:
      generateType: worker
      strategicPatches:
        - |
          machine:
            sysctls:
              vm.swappiness: "10"
