# A container beside Kubernetes: the rack's DHCP relay, as Talos 1.14 can run it itself.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: ContainerConfig
name: dhcp-relay
image: registry.corp.example.com/net/dhcp-relay@sha256:7c3f9e2b1a5d8c4e6f0a9b8c7d6e5f4a3b2c1d0e9f8a7b6c5d4e3f2a1b0c9d8e
args:
  - -i
  - bond0.110
  - 10.12.0.67
environment:
  - LOG_LEVEL=info
security:
  profile: restricted
  capabilities:
    add: [NET_BIND_SERVICE]
network:
  mode: host
resources:
  limits:
    memory: 64Mi
dependsOn:
  time: true
