# Patches in the wrapping that another tool wants.
# contract: v1.13
# machine-type: worker
# want: belongs
# want: patches:
patches:
  - machine:
      sysctls:
        vm.swappiness: "10"
