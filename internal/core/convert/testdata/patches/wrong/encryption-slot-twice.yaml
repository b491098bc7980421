# Two keys in one slot.
# contract: v1.14
# machine-type: worker
# want: slot 0
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption:
  provider: luks2
  keys:
    - slot: 0
      nodeID: {}
    - slot: 0
      tpm: {}
