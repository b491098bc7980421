# Tunnel from the rack to the office firewall, with a preshared key.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: WireguardConfig
name: wg-office
privateKey: Bh1alO6GF52CtgSGPhLDyZJvMIbJ4YzQis+ZKznyCGI=
listenPort: 51820
peers:
  - publicKey: tm8wnM0Y6jXe+/Qo7UoD9k4UBAtcFU+dxgNqlV3TxmE=
    presharedKey: br/Cm4PsyEivLE5GCUN3bYWvIvq7ohg+P+NETvDX6Zs=
    endpoint: 203.0.113.9:51820
    persistentKeepaliveInterval: 25s
    allowedIPs:
      - 10.77.0.1/32
      - 192.168.0.0/24
addresses:
  - address: 10.77.0.14/24
mtu: 1420
