# Access to the Talos API is served by control planes.
# contract: v1.13
# machine-type: worker
# want: Talos API Access
# want: control plane
machine:
  features:
    kubernetesTalosAPIAccess:
      enabled: true
      allowedRoles: [os:reader]
      allowedKubernetesNamespaces: [backup]
