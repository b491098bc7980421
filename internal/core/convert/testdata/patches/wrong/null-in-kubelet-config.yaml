# Values that are null, as helm leaves them.
# contract: v1.14
# want: /config/maxPods
# want: is null, which a TalosConfigPatch cannot keep
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: null
