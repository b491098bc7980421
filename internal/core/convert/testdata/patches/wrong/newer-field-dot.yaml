# Protocols of DNS servers came with Talos 1.14.
# contract: v1.12
# machine-type: worker
# want: protocol
# want: v1.14
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 9.9.9.9
    protocol: DoT
    tlsServerName: dns.quad9.net
