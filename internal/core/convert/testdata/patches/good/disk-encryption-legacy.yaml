# As written for Talos 1.5 and kept since.
# contract: v1.12
# machine-type: worker
machine:
  systemDiskEncryption:
    state:
      provider: luks2
      keys:
        - slot: 0
          tpm: {}
    ephemeral:
      provider: luks2
      cipher: aes-xts-plain64
      keys:
        - slot: 0
          nodeID: {}
      options:
        - no_read_workqueue
        - no_write_workqueue
