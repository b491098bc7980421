# Carrier hand-off: an inner VLAN inside a service VLAN.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: VLANConfig
name: svlan900
vlanID: 900
vlanMode: 802.1ad
parent: enp5s0
---
apiVersion: v1alpha1
kind: VLANConfig
name: cvlan31
vlanID: 31
parent: svlan900
addresses:
  - address: 100.65.31.6/31
