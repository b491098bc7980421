# Has the kubelet read static pods from a folder of its own.
# contract: v1.13
# machine-type: worker
# want: /machine/kubelet/extraArgs/pod-manifest-path: overrides a value
machine:
  kubelet:
    extraArgs:
      pod-manifest-path: /var/pods
