# Singular in the legacy document.
# contract: v1.13
# machine-type: worker
# want: /machine/sysctl:
# want: did you mean "sysctls"
machine:
  sysctl:
    vm.swappiness: "10"
