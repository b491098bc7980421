# Hetzner Cloud: floating IP for the API, moved by the node that holds it.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: HCloudVIPConfig
name: 198.51.100.44
link: eth0
apiToken: hunter2uQk0x7mVn1ZrT5sLw9CbJd3HgXe8PoAi6RtNyKvUzMcBfSlWaGhDjEp4Q
