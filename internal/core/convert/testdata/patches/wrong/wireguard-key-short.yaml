# A public key that lost its end when it was copied.
# contract: v1.14
# machine-type: worker
# want: /peers/0/publicKey
# want: key
apiVersion: v1alpha1
kind: WireguardConfig
name: wg0
privateKey: OCkroYurIIUsuMcHmSFDkDwzhxN0bDoB/jux6UfZzlQ=
peers:
  - publicKey: j4S0fE6w6vJAyfTDOwi6DjPn4x
    allowedIPs: [10.0.0.0/8]
