# The TPM has 24 registers.
# contract: v1.14
# machine-type: worker
# want: PCR 30
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      tpm:
        options:
          pcrs: [7, 30]
