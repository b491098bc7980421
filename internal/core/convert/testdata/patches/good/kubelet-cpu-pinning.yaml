# Telecom workloads: exclusive CPUs of one NUMA node, memory with them.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeletConfig
config:
  cpuManagerPolicy: static
  cpuManagerPolicyOptions:
    full-pcpus-only: "true"
  reservedSystemCPUs: 0-1,32-33
  systemReserved:
    memory: 1000Mi
  evictionHard:
    memory.available: 100Mi
  topologyManagerPolicy: single-numa-node
  topologyManagerScope: pod
  memoryManagerPolicy: Static
  reservedMemory:
    - numaNode: 0
      limits:
        memory: 1100Mi
  allowedUnsafeSysctls:
    - net.core.somaxconn
    - net.ipv4.tcp_*
  featureGates:
    CPUManagerPolicyAlphaOptions: true
