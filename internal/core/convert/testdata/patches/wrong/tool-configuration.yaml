# The file of a tool that generates machine configs.
# contract: v1.13
# machine-type: worker
# want: generator
clusterName: homelab
endpoint: https://192.168.1.10:6443
nodes:
  - hostname: nuc-1
    ipAddress: 192.168.1.11
    controlPlane: true
    installDisk: /dev/nvme0n1
