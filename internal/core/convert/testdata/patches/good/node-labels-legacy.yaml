# Zone and hardware as labels before 1.14.
# contract: v1.12
# machine-type: worker
machine:
  nodeLabels:
    topology.kubernetes.io/zone: cellar
    hardware.example.com/ssd: "true"
  nodeAnnotations:
    example.com/serial: 4CE0460D0G
