# A policy that the CPU manager does not have.
# contract: v1.14
# machine-type: worker
# want: cpuManagerPolicy
# want: static
apiVersion: v1alpha1
kind: KubeletConfig
config:
  cpuManagerPolicy: exclusive
