# WireGuard's endpoints are addresses here: no name is looked up.
# contract: v1.14
# machine-type: worker
# want: endpoint
# want: vpn.corp.example.com:51820
apiVersion: v1alpha1
kind: WireguardConfig
name: wg0
privateKey: OCkroYurIIUsuMcHmSFDkDwzhxN0bDoB/jux6UfZzlQ=
peers:
  - publicKey: j4S0fE6w6vJA/yfTDO/wi6DjPn4xcFItdHq2HxwGodI=
    endpoint: vpn.corp.example.com:51820
    allowedIPs: [10.0.0.0/8]
addresses:
  - address: 10.99.0.7/24
