# JSON patch of a tutorial from before multi-document configs.
# contract: v1.11
# machine-type: controlplane
- op: replace
  path: /cluster/proxy/disabled
  value: true
- op: add
  path: /machine/kubelet/extraArgs
  value:
    rotate-server-certificates: "true"
