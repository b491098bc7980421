# JSON patch of a tutorial from before multi-document configs.
# contract: v1.14
# machine-type: controlplane
# want: JSON patch (RFC 6902)
- op: replace
  path: /cluster/proxy/disabled
  value: true
- op: add
  path: /machine/kubelet/extraArgs
  value:
    rotate-server-certificates: "true"
