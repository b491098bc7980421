# Two uplinks: default routes of both families on one, a route to the office on the other.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
mtu: 1500
addresses:
  - address: 203.0.113.18/28
  - address: 2001:db8:0:7::18/64
routes:
  - gateway: 203.0.113.17
  - gateway: fe80::1
---
apiVersion: v1alpha1
kind: LinkConfig
name: eth1
addresses:
  - address: 10.8.0.18/16
    routePriority: 2048
routes:
  - destination: 10.0.0.0/8
    gateway: 10.8.0.1
    source: 10.8.0.18
    metric: 512
    mtu: 1420
