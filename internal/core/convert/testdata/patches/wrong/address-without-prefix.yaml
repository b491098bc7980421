# The length of the network is missing.
# contract: v1.14
# machine-type: worker
# want: addresses
# want: 192.168.1.11
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
addresses:
  - address: 192.168.1.11
