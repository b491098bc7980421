# DHCP with its own metric on the management port; the IPMI port is left alone.
# contract: v1.13
# machine-type: worker
machine:
  network:
    interfaces:
      - interface: eno1
        dhcp: true
        dhcpOptions:
          routeMetric: 1024
          ipv4: true
          ipv6: false
      - interface: enp0s20f0u14u3c2
        ignore: true
