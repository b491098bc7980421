# kind as other systems would call it.
# contract: v1.13
# machine-type: worker
# want: MachineConfig
# want: remove apiVersion and kind
apiVersion: v1alpha1
kind: MachineConfig
machine:
  sysctls:
    vm.swappiness: "10"
