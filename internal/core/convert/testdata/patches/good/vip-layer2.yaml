# Shared API address on the management VLAN.
# contract: v1.13
# machine-type: controlplane
apiVersion: v1alpha1
kind: VLANConfig
name: mgmt
vlanID: 12
vlanMode: 802.1q
parent: eno1
addresses:
  - address: 10.12.0.11/24
---
apiVersion: v1alpha1
kind: Layer2VIPConfig
name: 10.12.0.10
link: mgmt
