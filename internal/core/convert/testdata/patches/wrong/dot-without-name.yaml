# DNS over TLS needs the server's name.
# contract: v1.14
# machine-type: worker
# want: tlsServerName
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 9.9.9.9
    protocol: DoT
