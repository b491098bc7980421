# From a Talos 1.9 cluster: bond with selectors, VLAN with a gateway, all below machine.network.
# contract: v1.12
# machine-type: worker
machine:
  network:
    interfaces:
      - interface: bond0
        mtu: 9000
        dhcp: false
        bond:
          mode: 802.3ad
          lacpRate: slow
          xmitHashPolicy: layer2+3
          miimon: 100
          deviceSelectors:
            - hardwareAddr: "7c:c2:55:*"
              driver: ice
        vlans:
          - vlanId: 40
            addresses:
              - 172.20.40.15/24
            routes:
              - network: 0.0.0.0/0
                gateway: 172.20.40.1
            mtu: 1500
