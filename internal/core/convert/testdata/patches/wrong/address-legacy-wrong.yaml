# An octet too large.
# contract: v1.12
# machine-type: worker
# want: /machine/network/interfaces/0/addresses
# want: 10.0.300.5/24
machine:
  network:
    interfaces:
      - interface: eth0
        addresses:
          - 10.0.300.5/24
