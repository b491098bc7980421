# A kernel parameter in both forms, with different values: the newer one wins on the node.
# contract: v1.14
# want: /machine/sysctls/vm.swappiness
# want: write it as SysctlConfig (params)
machine:
  sysctls:
    vm.swappiness: "60"
---
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.swappiness: "1"
