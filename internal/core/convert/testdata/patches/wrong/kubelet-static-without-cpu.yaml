# systemReserved without CPU takes the place of what Talos reserves.
# contract: v1.14
# machine-type: worker
# want: /config/cpuManagerPolicy
# want: cpu in kubeReserved or systemReserved
apiVersion: v1alpha1
kind: KubeletConfig
config:
  cpuManagerPolicy: static
  systemReserved:
    memory: 1Gi
