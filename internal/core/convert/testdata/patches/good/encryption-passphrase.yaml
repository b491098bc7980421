# A static passphrase moves to the Secret.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
encryption:
  provider: luks2
  keys:
    - slot: 0
      static:
        passphrase: hunter2-horse-battery-staple
