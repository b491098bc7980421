# Talos sets the kubelet's certificate authority.
# contract: v1.13
# machine-type: worker
# want: authentication
# want: remove
machine:
  kubelet:
    extraConfig:
      authentication:
        anonymous:
          enabled: true
