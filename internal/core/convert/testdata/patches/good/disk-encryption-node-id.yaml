# Disks that leave the house must be unreadable: STATE and EPHEMERAL bound to the machine.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      nodeID: {}
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption:
  provider: luks2
  cipher: aes-xts-plain64
  keySize: 512
  allowDiscards: true
  options:
    - no_read_workqueue
    - no_write_workqueue
  keys:
    - slot: 0
      nodeID: {}
      lockToState: true
