# Secure Boot servers: keys sealed to the TPM, a network key as the second way in.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      tpm:
        checkSecurebootStatusOnEnroll: true
        options:
          pcrs: [7, 11]
    - slot: 1
      kms:
        endpoint: https://kms.corp.example.com:4443
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption:
  provider: luks2
  keys:
    - slot: 0
      tpm: {}
      lockToState: true
