# Settings for every node.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: everything
spec:
  layer: Cluster
  clusterName: lab
  documents:
    - kind: KubeNodeConfig
      kubeNodeConfig:
        nodeIP: {validSubnets: [192.0.2.0/24]}
        labels: {site: lab}
        annotations: {owner: platform}
    - kind: KubeletConfig
      kubeletConfig:
        clusterDNS: [10.96.0.53]
        extraArgs: {rotate-server-certificates: ["true"]}
        config: {maxPods: 200}
    - kind: KubeAPIServerConfig
      kubeAPIServerConfig:
        extraArgs: {v: ["2"]}
        certExtraSANs: [api.example.com]
    - kind: KubeAuditPolicyConfig
      kubeAuditPolicyConfig:
        configuration: {apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}
    - kind: KubeControllerManagerConfig
      kubeControllerManagerConfig:
        extraArgs: {bind-address: [0.0.0.0]}
    - kind: KubeSchedulerConfig
      kubeSchedulerConfig:
        resources: {requests: {cpu: 50m}}
        enabled: true
    - kind: KubeProxyConfig
      kubeProxyConfig:
        enabled: false
    - kind: KubeCoreDNSConfig
      kubeCoreDNSConfig:
        enabled: false
    - kind: KubeNetworkConfig
      kubeNetworkConfig: {}
    - kind: KubePrismConfig
      kubePrismConfig:
        port: 7445
    - kind: DiscoveryServiceConfig
      discoveryServiceConfig:
        name: default
        endpoint: "https://discovery.example.com/"
    - kind: KubeInlineManifestConfig
      kubeInlineManifestConfig:
        name: apps
        manifest: |
          apiVersion: v1
          kind: Namespace
          metadata: {name: apps}
    - kind: ResolverConfig
      resolverConfig:
        hostDNS: {resolveMemberNames: true}
        nameservers:
          - address: 192.0.2.1
        searchDomains:
          domains: [example.com]
          disableDefault: true
    - kind: TimeSyncConfig
      timeSyncConfig:
        ntp:
          servers: [time.example.com]
        bootTimeout: 2m0s
        enabled: true
    - kind: KubeSpanConfig
      kubeSpanConfig:
        enabled: true
        mtu: 1400
    - kind: SysctlConfig
      sysctlConfig:
        # Ask the database team before a change.
        params:
          vm.swappiness: "1" # not 0
    - kind: SysfsConfig
      sysfsConfig:
        params: {kernel.mm.transparent_hugepage.enabled: madvise}
    - kind: UdevRulesConfig
      udevRulesConfig:
        rules: ['SUBSYSTEM=="drm", GROUP="44"']
    - kind: EnvironmentConfig
      environmentConfig:
        variables: {GRPC_GO_LOG_SEVERITY_LEVEL: info}
        variablesFrom: {https_proxy: {secretKeyRef: {name: proxy, key: url}}}
    - kind: CRIBaseRuntimeSpecConfig
      criBaseRuntimeSpecConfig:
        overrides: {process: {rlimits: [{type: RLIMIT_NOFILE, hard: 1024, soft: 1024}]}}
    - kind: ImageCacheConfig
      imageCacheConfig:
        local:
          enabled: true
    # For the backups.
    - kind: KernelModuleConfig
      kernelModuleConfig:
        name: nbd
        parameters: [nbds_max=4]
    - kind: StaticHostConfig
      staticHostConfig:
        name: 192.0.2.5
        hostnames: [nas]
    - kind: RegistryMirrorConfig
      registryMirrorConfig:
        name: docker.io
        endpoints:
          - url: "https://mirror.example.com/v2/docker"
            overridePath: true
        skipFallback: true
  deletions:
    - kind: KubeNodeConfig
      path: /taints/node-role.kubernetes.io~1control-plane
    - kind: KubeNodeConfig
      path: /labels/node.kubernetes.io~1exclude-from-external-load-balancers
    - kind: KubeAdmissionControlConfig
      name: PodSecurity
    - kind: KubeFlannelCNIConfig

# From the old repository.
---
# Not Ichor's.
apiVersion:   v1
kind: Namespace
metadata: {name: other}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: api-access
spec:
  layer: Role
  role: ControlPlane
  clusterName: lab
  documents:
  - kind: KubeTalosAPIAccessConfig
    kubeTalosAPIAccessConfig:
      allowedRoles: ["os:reader"]
      allowedKubernetesNamespaces: [kube-system]
