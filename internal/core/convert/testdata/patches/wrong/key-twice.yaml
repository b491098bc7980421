# The same key twice in a map.
# contract: v1.13
# machine-type: worker
# want: :11:
# want: /machine/sysctls/vm.swappiness
# want: remove one
machine:
  sysctls:
    vm.swappiness: "10"
    vm.max_map_count: "262144"
    vm.swappiness: "20"
