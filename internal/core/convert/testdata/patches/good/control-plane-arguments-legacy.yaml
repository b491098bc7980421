# Metrics of all components, certificate names, a slower but surer failover.
# contract: v1.12
# machine-type: controlplane
cluster:
  apiServer:
    certSANs:
      - k8s.home.arpa
      - 192.168.178.20
    extraArgs:
      default-watch-cache-size: "200"
      profiling: "false"
      tls-min-version: VersionTLS13
    resources:
      requests:
        cpu: 500m
        memory: 1Gi
      limits:
        memory: 4Gi
    env:
      HTTPS_PROXY: http://proxy.home.arpa:3128
  controllerManager:
    extraArgs:
      bind-address: 0.0.0.0
      node-cidr-mask-size: "25"
  scheduler:
    extraArgs:
      bind-address: 0.0.0.0
  proxy:
    mode: ipvs
    extraArgs:
      ipvs-strict-arp: "true"
  etcd:
    advertisedSubnets:
      - 192.168.178.0/24
    extraArgs:
      election-timeout: "5000"
      heartbeat-interval: "500"
