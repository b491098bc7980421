# Names are asked for over TLS; members of the cluster find each other by name.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 9.9.9.9
    protocol: DoT
    tlsServerName: dns.quad9.net
  - address: 2620:fe::fe
    protocol: DoT
    tlsServerName: dns.quad9.net
  - address: 10.12.0.53
hostDNS:
  enabled: true
  forwardKubeDNSToHost: true
  resolveMemberNames: true
searchDomains:
  disableDefault: true
