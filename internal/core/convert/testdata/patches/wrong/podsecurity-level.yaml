# A level that Pod Security does not have; the API server would not start.
# contract: v1.14
# machine-type: controlplane
# want: enforce
# want: restricted
apiVersion: v1alpha1
kind: KubeAdmissionControlConfig
name: PodSecurity
configuration:
  defaults:
    enforce: strict
