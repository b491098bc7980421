# Mini PC with a fixed address, the router as DNS, and a name of its own.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: nuc-1
---
apiVersion: v1alpha1
kind: LinkConfig
name: enp86s0
addresses:
  - address: 192.168.1.11/24
routes:
  - gateway: 192.168.1.1
---
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 192.168.1.1
searchDomains:
  domains: [home.arpa]
