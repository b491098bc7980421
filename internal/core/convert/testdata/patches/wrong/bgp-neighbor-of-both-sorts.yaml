# A neighbour by address and by link at once.
# contract: v1.14
# machine-type: worker
# want: BGPInstanceConfig
# want: address or link
apiVersion: v1alpha1
kind: BGPInstanceConfig
name: fabric
localASN: 65001
neighbors:
  - address: 10.0.0.1
    link: eth0
    peerASN: 65000
