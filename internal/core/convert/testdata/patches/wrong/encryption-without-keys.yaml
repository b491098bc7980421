# Encrypted with what?
# contract: v1.14
# machine-type: worker
# want: /encryption/keys
# want: encryption keys
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption:
  provider: luks2
