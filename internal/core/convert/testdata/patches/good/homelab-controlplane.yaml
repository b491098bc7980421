# One file for the three nodes of a homelab: workloads on control planes, Cilium, metrics, NAS names.
# contract: v1.13
# machine-type: controlplane
machine:
  kubelet:
    extraArgs:
      rotate-server-certificates: "true"
    nodeIP:
      validSubnets: ["192.168.1.0/24"]
  sysctls:
    fs.inotify.max_user_watches: "1048576"
    fs.inotify.max_user_instances: "8192"
  nodeLabels:
    node.kubernetes.io/exclude-from-external-load-balancers:
      $patch: delete
  time:
    servers: [192.168.1.1]
  features:
    hostDNS:
      enabled: true
      forwardKubeDNSToHost: false
  registries:
    mirrors:
      docker.io:
        endpoints: ["http://nas.home.arpa:5000"]
cluster:
  allowSchedulingOnControlPlanes: true
  network:
    cni: {name: none}
  proxy: {disabled: true}
  apiServer:
    admissionControl:
      - name: PodSecurity
        $patch: delete
  coreDNS: {disabled: false}
  controllerManager:
    extraArgs: {bind-address: 0.0.0.0}
  scheduler:
    extraArgs: {bind-address: 0.0.0.0}
  extraManifests:
    - https://manifests.home.arpa/kubelet-serving-cert-approver.yaml
