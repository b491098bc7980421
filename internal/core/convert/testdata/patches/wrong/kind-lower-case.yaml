# Kinds begin with a capital.
# contract: v1.14
# machine-type: worker
# want: bondConfig
# want: did you mean BondConfig
apiVersion: v1alpha1
kind: bondConfig
name: bond0
links: [eth0, eth1]
bondMode: active-backup
