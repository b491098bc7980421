# Patches as entries of one list.
# contract: v1.13
# machine-type: worker
# want: is a list of 2 patches: write each as a separate document
- machine:
    sysctls:
      vm.max_map_count: "262144"
- machine:
    kernel:
      modules:
        - name: nvme_tcp
