# Disk by size and type, serial console, extensions in the image.
# contract: v1.12
# machine-type: worker
machine:
  install:
    diskSelector:
      size: ">= 100GB"
      type: ssd
    image: factory.talos.dev/metal-installer/613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245:v1.12.0
    wipe: true
    grubUseUKICmdline: false
    extraKernelArgs:
      - console=ttyS1,115200n8
      - net.ifnames=0
