# extraConfig is called config in the modern document.
# contract: v1.14
# machine-type: worker
# want: extraConfig
apiVersion: v1alpha1
kind: KubeletConfig
extraConfig:
  maxPods: 250
