# Names by MAC address, so that the bond looks alike on machines whose slots differ.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: LinkAliasConfig
name: uplink0
selector:
  match: mac(link.permanent_addr) == "b8:ce:f6:12:00:1a"
---
apiVersion: v1alpha1
kind: LinkAliasConfig
name: uplink1
selector:
  match: mac(link.permanent_addr) == "b8:ce:f6:12:00:1b"
---
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [uplink0, uplink1]
bondMode: 802.3ad
lacpRate: fast
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: bond0
