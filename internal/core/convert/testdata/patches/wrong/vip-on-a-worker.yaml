# Shared addresses belong to control planes.
# contract: v1.12
# machine-type: worker
# want: /machine/network/interfaces/0
# want: not allowed on non-controlplane nodes
machine:
  network:
    interfaces:
      - interface: eth0
        dhcp: true
        vip:
          ip: 192.168.1.10
