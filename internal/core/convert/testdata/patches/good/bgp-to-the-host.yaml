# Routed rack: a loopback address announced over two unnumbered uplinks, with BFD.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: DummyLinkConfig
name: lo-node
addresses:
  - address: 10.255.7.14/32
---
apiVersion: v1alpha1
kind: BGPInstanceConfig
name: fabric
localASN: 4200000714
routerID: 10.255.7.14
routeSource: 10.255.7.14
advertise:
  - lo-node
multipath: true
maxPaths: 4
neighbors:
  - link: enp1s0f0np0
    peerASN: 4200000001
    holdTime: 9s
    bfd:
      transmitInterval: 300ms
      receiveInterval: 300ms
      detectMultiplier: 3
  - link: enp1s0f1np1
    peerASN: 4200000002
    holdTime: 9s
    bfd:
      transmitInterval: 300ms
      receiveInterval: 300ms
      detectMultiplier: 3
