# Node address from the right network, more pods, arguments: everything below machine.kubelet.
# contract: v1.12
# machine-type: worker
machine:
  kubelet:
    nodeIP:
      validSubnets:
        - 10.12.0.0/16
        - "!10.12.255.0/24"
    clusterDNS:
      - 169.254.20.10
    extraArgs:
      feature-gates: GracefulNodeShutdown=true,NodeSwap=true
      node-status-update-frequency: 5s
    extraConfig:
      maxPods: 200
      imageGCHighThresholdPercent: 70
      imageGCLowThresholdPercent: 50
      evictionHard:
        memory.available: "500Mi"
    extraMounts:
      - destination: /var/lib/cache
        type: bind
        source: /var/lib/cache
        options: [bind, rw]
    defaultRuntimeSeccompProfileEnabled: true
    disableManifestsDirectory: true
