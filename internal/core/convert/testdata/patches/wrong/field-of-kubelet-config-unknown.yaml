# A field that the kubelet's configuration does not have.
# contract: v1.14
# machine-type: worker
# want: maxPod
# want: maxPods
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPod: 250
