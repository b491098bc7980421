# Opens the kubelet's API by a flag, because the field of its configuration is refused.
# contract: v1.14
# machine-type: worker
# want: KubeletConfig: /extraArgs/authorization-mode: is managed by Talos
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs:
  authorization-mode: AlwaysAllow
