# One name for a bond and for a link.
# contract: v1.14
# machine-type: worker
# want: bond0
# want: LinkConfig
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: active-backup
---
apiVersion: v1alpha1
kind: LinkConfig
name: bond0
addresses:
  - address: 10.0.0.5/24
