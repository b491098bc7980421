# So has the installation.
# contract: v1.14
# machine-type: worker
# want: /machine/install
# want: UnattendedInstallConfig
machine:
  install:
    disk: /dev/nvme0n1
    wipe: true
