# Cloudflare tunnel from the homelab.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: cloudflared
environment:
  - TUNNEL_TOKEN=eyJhIjoibm90LXJlYWwiLCJ0Ijoibm90LXJlYWwiLCJzIjoibm90LXJlYWwifQ==
  - TUNNEL_METRICS=localhost:2000
  - NO_AUTOUPDATE=true
