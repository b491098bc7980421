# Create, append or overwrite?
# contract: v1.13
# machine-type: worker
# want: /machine/files/0/op
# want: create, append or overwrite
machine:
  files:
    - path: /var/lib/app/config
      permissions: 0o644
      content: hello
