# A server's key in a file: it goes into the Secret.
# contract: v1.13
# machine-type: worker
machine:
  files:
    - path: /var/lib/exporter/tls.key
      op: create
      permissions: 0o600
      content: |
        -----BEGIN EC PRIVATE KEY-----
        hunter2
        -----END EC PRIVATE KEY-----
