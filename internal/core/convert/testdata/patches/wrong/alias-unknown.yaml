# An alias whose anchor is in another file.
# contract: v1.14
# machine-type: worker
# want: :9:
# want: unknown anchor
apiVersion: v1alpha1
kind: KubeletConfig
config:
  kubeReserved: *reserved
