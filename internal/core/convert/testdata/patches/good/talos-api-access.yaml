# The upgrade controller speaks to the Talos API from its namespace.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeTalosAPIAccessConfig
allowedRoles:
  - os:operator
  - os:etcd:backup
allowedKubernetesNamespaces:
  - system-upgrade
