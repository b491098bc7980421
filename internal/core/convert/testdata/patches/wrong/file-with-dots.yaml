# A path that leaves /var by dots.
# contract: v1.13
# machine-type: worker
# want: /machine/files/0/path: "/var/../system/state/config.yaml" is reserved for Talos
machine:
  files:
    - path: /var/../system/state/config.yaml
      op: append
      permissions: 0o600
      content: x
