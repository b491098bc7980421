# A DNS server by name.
# contract: v1.14
# machine-type: worker
# want: nameservers
# want: dns.quad9.net
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: dns.quad9.net
