# The homelab file of 1.12 on a config of 1.14: each setting is said where it goes.
# contract: v1.14
# machine-type: controlplane
# want: KubeletConfig (extraArgs)
# want: KubeNodeConfig (labels)
# want: ResolverConfig (nameservers)
# want: KubeAPIServerConfig (certExtraSANs)
# want: KubeControllerManagerConfig (extraArgs)
machine:
  kubelet:
    extraArgs:
      rotate-server-certificates: "true"
  nodeLabels:
    example.com/pool: a
  network:
    nameservers: [192.168.1.1]
cluster:
  apiServer:
    certSANs: [k8s.home.arpa]
  controllerManager:
    extraArgs:
      bind-address: 0.0.0.0
