# Storage ports in a VRF of their own, with the rule and the null route that go with it.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: VRFConfig
name: vrf-storage
links:
  - enp130s0f0
  - enp130s0f1
table: "200"
routes:
  - destination: 10.200.0.0/16
    gateway: 10.200.12.1
---
apiVersion: v1alpha1
kind: RoutingRuleConfig
name: "2000"
src: 10.200.12.0/24
table: "200"
action: unicast
---
apiVersion: v1alpha1
kind: BlackholeRouteConfig
name: 10.200.0.0/16
metric: 4294967
