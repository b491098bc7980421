# Short for layer3+4, which Talos does not know.
# contract: v1.14
# machine-type: worker
# want: xmitHashPolicy
# want: layer3+4
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: 802.3ad
xmitHashPolicy: l3+l4
