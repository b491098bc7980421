# Config of the HAProxy pod as a file in /var; a directory for it comes along.
# contract: v1.13
# machine-type: worker
machine:
  files:
    - op: create
      path: /var/haproxy/haproxy.cfg
      permissions: 0644
      content: |
        defaults
          mode tcp
          timeout connect 5s
          timeout client 1m
          timeout server 1m
        frontend api
          bind :6443
          default_backend controlplanes
        backend controlplanes
          server cp1 10.12.0.11:6443 check
          server cp2 10.12.0.12:6443 check
    - op: create
      path: /var/haproxy/ABOUT
      permissions: 0o600
      content: written by Talos at boot
