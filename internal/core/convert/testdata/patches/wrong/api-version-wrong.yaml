# apiVersion as of a Kubernetes resource in beta.
# contract: v1.14
# machine-type: worker
# want: apiVersion
# want: set it to v1alpha1
apiVersion: v1beta1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: active-backup
