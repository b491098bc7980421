# Permissions in quotes.
# contract: v1.13
# machine-type: worker
# want: /machine/files/0/permissions
# want: number
machine:
  files:
    - op: create
      path: /var/lib/app/config
      permissions: "0644"
      content: hello
