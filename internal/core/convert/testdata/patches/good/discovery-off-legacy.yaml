# The same before 1.14, with the registry of Kubernetes in its place.
# contract: v1.12
# machine-type: worker
cluster:
  discovery:
    enabled: true
    registries:
      service:
        disabled: true
