# The name of the disk alone.
# contract: v1.13
# machine-type: worker
# want: /machine/install/disk
# want: such as /dev/sda
machine:
  install:
    disk: nvme0n1
