# The client's own configuration.
# contract: v1.14
# machine-type: worker
# want: is a talosconfig
context: homelab
contexts:
  homelab:
    endpoints: [192.168.1.11]
    nodes: [192.168.1.11]
