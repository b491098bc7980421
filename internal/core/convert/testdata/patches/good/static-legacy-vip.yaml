# Three old desktop machines in the cellar: fixed address by MAC, a shared address for the API.
# contract: v1.12
# machine-type: controlplane
machine:
  network:
    interfaces:
      - deviceSelector:
          hardwareAddr: "1c:69:7a:0f:3e:91"
        addresses:
          - 192.168.178.21/24
        routes:
          - network: 0.0.0.0/0
            gateway: 192.168.178.1
        vip:
          ip: 192.168.178.20
    nameservers:
      - 192.168.178.1
      - 9.9.9.9
    extraHostEntries:
      - ip: 192.168.178.5
        aliases:
          - nas
          - nas.fritz.box
