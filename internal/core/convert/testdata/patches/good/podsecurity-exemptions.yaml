# Storage and GPU operators may run privileged pods.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeAdmissionControlConfig
name: PodSecurity
configuration:
  exemptions:
    namespaces:
      - longhorn-system
      - gpu-operator
