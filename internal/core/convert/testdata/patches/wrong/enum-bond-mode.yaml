# What switches call it.
# contract: v1.14
# machine-type: worker
# want: bondMode
# want: 802.3ad
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: lacp
