# Host DNS on a cluster that began with Talos 1.7; CoreDNS asks the upstream itself.
# contract: v1.13
# machine-type: worker
machine:
  features:
    hostDNS:
      enabled: true
      forwardKubeDNSToHost: false
      resolveMemberNames: true
---
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 1.1.1.1
  - address: 2606:4700:4700::1111
