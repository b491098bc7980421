# Link between the host and a router container, as MetalLB speaks BGP to it.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: VethConfig
name: veth-host
peer:
  name: veth-router
  addresses:
    - address: fd00:77::1/127
addresses:
  - address: fd00:77::/127
routes:
  - destination: fd00:100::/48
    gateway: fd00:77::1
