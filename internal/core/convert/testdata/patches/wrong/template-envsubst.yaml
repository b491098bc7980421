# Variables that nobody substituted.
# contract: v1.14
# machine-type: worker
# want: addresses
# want: ${NODE_IP}
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
addresses:
  - address: ${NODE_IP}/24
