# A second machine: block, pasted below the first.
# contract: v1.12
# machine-type: worker
# want: :13:
# want: /machine:
# want: remove one
machine:
  sysctls:
    vm.swappiness: "10"
cluster:
  discovery:
    enabled: true
machine:
  udev:
    rules: []
