# DNS servers in the old place, beside the resolver's document.
# contract: v1.14
# machine-type: worker
# want: /machine/network/nameservers
# want: ResolverConfig (nameservers)
machine:
  network:
    nameservers: [1.1.1.1]
