# A key that was cut off.
# contract: v1.14
# want: WireguardConfig/wg0
# want: /peers/0/publicKey
# want: a key has 32 bytes, which are 44 characters of base64
apiVersion: v1alpha1
kind: WireguardConfig
name: wg0
peers:
  - publicKey: abc%
    allowedIPs: [10.9.0.0/24]
