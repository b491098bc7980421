# Writes over the API server's authority.
# contract: v1.13
# machine-type: controlplane
# want: /machine/files/0/path: "/system/secrets/kubernetes/kube-apiserver/ca.crt" is reserved for Talos
machine:
  files:
    - path: /system/secrets/kubernetes/kube-apiserver/ca.crt
      op: overwrite
      permissions: 0o600
      content: x
