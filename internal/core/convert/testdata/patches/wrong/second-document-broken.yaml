# The first document is fine, the second is not.
# contract: v1.14
# machine-type: worker
# want: document 1
# want: /modul:
# want: name, parameters
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.swappiness: "10"
---
apiVersion: v1alpha1
kind: KernelModuleConfig
modul: nvme_tcp
