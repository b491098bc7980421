# Marked packets leave by the second uplink; guests reach nothing at all.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: LinkConfig
name: eth1
addresses:
  - address: 100.64.9.2/30
routes:
  - gateway: 100.64.9.1
    table: "101"
---
apiVersion: v1alpha1
kind: RoutingRuleConfig
name: "1500"
fwMark: 0x10
fwMask: 0xff
table: "101"
---
apiVersion: v1alpha1
kind: RoutingRuleConfig
name: "1600"
iifName: br-guest
action: unreachable
