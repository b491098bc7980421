# Letters swapped in a field of a bond.
# contract: v1.14
# machine-type: worker
# want: /xmitHashPolcy
# want: did you mean "xmitHashPolicy"
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: 802.3ad
xmitHashPolcy: layer3+4
