# JSON patches of another provider's object, with the key that they stand below.
# contract: v1.13
# machine-type: worker
# want: has the wrapper configPatches:
# want: JSON patch (RFC 6902)
configPatches:
  - op: replace
    path: /machine/install/disk
    value: /dev/nvme0n1
