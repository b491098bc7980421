# Keys come from a KMS in the server room; without it the disk stays shut.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      kms: {endpoint: "https://172.16.0.9:4050"}
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption:
  provider: luks2
  keys:
    - slot: 0
      kms: {endpoint: "https://172.16.0.9:4050"}
      lockToState: true
