# Three faults in three documents: all of them at once.
# contract: v1.14
# machine-type: worker
# want: lacpRates
# want: UserVolumConfig
# want: parm
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: 802.3ad
lacpRates: fast
---
apiVersion: v1alpha1
kind: UserVolumConfig
name: data
---
apiVersion: v1alpha1
kind: SysctlConfig
parm:
  vm.swappiness: "10"
