# Small server: two onboard ports, one in reserve, address by DHCP on the bond.
# contract: v1.14
# machine-type: worker
---
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eno1, eno2]
bondMode: active-backup
primaryReselect: better
failOverMac: active
miimon: 100
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: bond0
