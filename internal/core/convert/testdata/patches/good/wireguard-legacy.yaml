# Two peers for the monitoring network, as machine.network has it.
# contract: v1.13
# machine-type: worker
machine:
  network:
    interfaces:
      - interface: wg0
        mtu: 1380
        addresses:
          - 10.99.0.7/24
        wireguard:
          privateKey: OCkroYurIIUsuMcHmSFDkDwzhxN0bDoB/jux6UfZzlQ=
          listenPort: 51111
          firewallMark: 1234
          peers:
            - publicKey: j4S0fE6w6vJA/yfTDO/wi6DjPn4xcFItdHq2HxwGodI=
              endpoint: 192.0.2.80:51111
              persistentKeepaliveInterval: 10s
              allowedIPs: [10.99.0.1/32]
            - publicKey: SOzCpxwOcs+AMddP+wjDceZuhFbJbLMrjFAlrJ2fU5I=
              endpoint: "[2001:db8::80]:51111"
              allowedIPs:
                - 10.99.0.2/32
