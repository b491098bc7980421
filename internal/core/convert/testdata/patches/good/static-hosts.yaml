# Names that no DNS knows: the registry and the NAS.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: StaticHostConfig
name: 10.12.0.5
hostnames:
  - registry.corp.example.com
  - charts.corp.example.com
---
apiVersion: v1alpha1
kind: StaticHostConfig
name: fd12:3456::9
hostnames: [nas]
