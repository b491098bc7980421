# Calico by URL for a cluster with the older format.
# contract: v1.13
# machine-type: controlplane
cluster:
  network:
    cni:
      name: custom
      urls:
        - https://manifests.corp.example.com/calico/v3.29.1/calico.yaml
