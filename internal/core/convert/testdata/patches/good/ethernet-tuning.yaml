# Rings, queues and offloads of a 100G card; wake on LAN of the small one.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: EthernetConfig
name: enp129s0f0np0
rings:
  rx: 8192
  tx: 8192
channels:
  combined: 32
features:
  rx-gro-hw: true
  tx-udp_tnl-segmentation: true
  hw-tc-offload: false
---
apiVersion: v1alpha1
kind: EthernetConfig
name: eno1
wakeOnLan:
  - magic
