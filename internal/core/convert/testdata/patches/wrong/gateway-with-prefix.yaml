# A gateway is an address, without a length.
# contract: v1.14
# machine-type: worker
# want: gateway
# want: 192.168.1.1/24
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
addresses:
  - address: 192.168.1.11/24
routes:
  - gateway: 192.168.1.1/24
