# A bond of nothing.
# contract: v1.14
# machine-type: worker
# want: /links
apiVersion: v1alpha1
kind: BondConfig
name: bond0
bondMode: active-backup
