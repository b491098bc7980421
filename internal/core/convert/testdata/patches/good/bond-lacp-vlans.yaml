# Data-centre worker: two 25G ports in an LACP bond, a storage and a workload VLAN on top.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links:
  - enp65s0f0np0
  - enp65s0f1np1
bondMode: 802.3ad
lacpRate: fast
xmitHashPolicy: layer3+4
miimon: 100
updelay: 200
downdelay: 200
adSelect: bandwidth
mtu: 9000
---
apiVersion: v1alpha1
kind: VLANConfig
name: bond0.110
vlanID: 110
parent: bond0
mtu: 9000
addresses:
  - address: 10.110.4.21/22
---
apiVersion: v1alpha1
kind: VLANConfig
name: bond0.220
vlanID: 220
parent: bond0
mtu: 1500
addresses:
  - address: 10.220.4.21/24
routes:
  - gateway: 10.220.4.1
    metric: 100
