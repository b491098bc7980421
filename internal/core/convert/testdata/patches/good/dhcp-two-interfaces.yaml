# DHCP on both ports: the second one must not win the default route nor name the node.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: DHCPv4Config
name: eno1
routeMetric: 1024
clientIdentifier: duid
duidRaw: 00:01:00:01:2b:3c:4d:5e:52:54:00:12:34:56
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: eno2
routeMetric: 4096
ignoreHostname: true
ignoreRoutes: true
---
apiVersion: v1alpha1
kind: DHCPv6Config
name: eno1
ignoreHostname: true
