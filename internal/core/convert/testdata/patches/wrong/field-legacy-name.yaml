# The field's name in the legacy document, in the modern one.
# contract: v1.14
# machine-type: worker
# want: /mode
# want: bondMode
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
mode: active-backup
