# Switches without link state on the far side: watch the gateways by ARP instead of MII.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: BondConfig
name: bond1
links:
  - enp3s0f0
  - enp3s0f1
bondMode: active-backup
arpInterval: 1000
arpIpTargets:
  - 10.30.0.2
  - 10.30.0.3
arpValidate: all
arpAllTargets: any
addresses:
  - address: 10.30.0.41/24
