# The kubelet from a registry of one's own, in the version that the machines have.
# contract: v1.14
apiVersion: v1alpha1
kind: KubeletConfig
image: registry.example.com:5000/siderolabs/kubelet:v1.34.2
