# maxPods belongs in config.
# contract: v1.14
# machine-type: worker
# want: maxPods
# want: config
apiVersion: v1alpha1
kind: KubeletConfig
maxPods: 250
