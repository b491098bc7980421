# The same before 1.14.
# contract: v1.13
# machine-type: controlplane
machine:
  features:
    kubernetesTalosAPIAccess:
      enabled: true
      allowedRoles:
        - os:reader
      allowedKubernetesNamespaces:
        - talos-backup
