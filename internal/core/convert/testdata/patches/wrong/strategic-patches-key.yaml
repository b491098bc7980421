# The patches of another provider's object, with the key that they stand below.
# contract: v1.13
# machine-type: worker
# want: has the wrapper strategicPatches:
# want: write the content of each as a separate document
generateType: worker
talosVersion: v1.13
strategicPatches:
  - |
    machine:
      sysctls:
        vm.max_map_count: "262144"
