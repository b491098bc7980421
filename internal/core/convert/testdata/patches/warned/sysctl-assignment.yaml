# A line of sysctl.conf as a key.
# contract: v1.14
# want: SysctlConfig
# want: /params/vm.swappiness=10
# want: use the sysctl notation
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.swappiness=10 : ""
