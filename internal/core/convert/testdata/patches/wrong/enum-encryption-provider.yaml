# LUKS has a number.
# contract: v1.14
# machine-type: worker
# want: provider
# want: luks2
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks
  keys:
    - slot: 0
      nodeID: {}
