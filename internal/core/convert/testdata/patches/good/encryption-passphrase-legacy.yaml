# The same in the legacy document.
# contract: v1.12
# machine-type: worker
machine:
  systemDiskEncryption:
    ephemeral:
      provider: luks2
      keys:
        - slot: 0
          static:
            passphrase: hunter2-horse-battery-staple
