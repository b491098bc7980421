# Four values that no node takes.
# contract: v1.14
# machine-type: worker
# want: /bondMode
# want: /routes/0/gateway
# want: /vlanID
# want: /mtu
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: lacp
---
apiVersion: v1alpha1
kind: VLANConfig
name: bond0.99
vlanID: ninety-nine
parent: bond0
routes:
  - gateway: the-router
---
apiVersion: v1alpha1
kind: LinkConfig
name: eth2
mtu: -1
