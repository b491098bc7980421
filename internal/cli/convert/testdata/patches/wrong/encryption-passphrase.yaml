# A static passphrase stands in Git for all to read.
# contract: v1.14
# machine-type: worker
# want: static
# want: nodeID, kms or tpm
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      static:
        passphrase: hunter2-horse-battery-staple
