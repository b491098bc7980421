# All but 20 GiB: understood since Talos 1.13.
# contract: v1.12
# machine-type: worker
# want: maxSize
# want: v1.13
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
provisioning:
  maxSize: -20GiB
