# A rate that LACP does not have.
# contract: v1.14
# machine-type: worker
# want: lacpRate
# want: slow
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: 802.3ad
lacpRate: quick
