# Kernel arguments of the legacy installer beside those of the image.
# contract: v1.12
# machine-type: worker
# want: extraKernelArgs
# want: grubUseUKICmdline
machine:
  install:
    disk: /dev/sda
    extraKernelArgs:
      - net.ifnames=0
