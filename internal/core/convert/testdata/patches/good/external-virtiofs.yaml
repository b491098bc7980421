# Virtual machine on the workstation: a directory of the host over virtiofs.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: ExternalVolumeConfig
name: shared
filesystemType: virtiofs
mount:
  virtiofs:
    tag: shared
