# Talos sets this flag itself.
# contract: v1.14
# machine-type: worker
# want: /extraArgs/container-runtime-endpoint
# want: remove it
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs:
  container-runtime-endpoint: unix:///run/containerd/containerd.sock
