# Bridge that KubeVirt machines attach to; the node keeps its own address on it.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: BridgeConfig
name: br0
links:
  - enp2s0
stp:
  enabled: true
vlan:
  filtering: true
addresses:
  - address: 192.168.10.31/24
routes:
  - gateway: 192.168.10.1
