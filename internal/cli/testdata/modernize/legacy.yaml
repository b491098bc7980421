# Settings for every node.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: everything
spec:
  layer: Cluster
  clusterName: lab
  documents:
    # From the old repository.
    - kind: Config
      config:
        machine:
          # Ask the database team before a change.
          sysctls:
            vm.swappiness: "1" # not 0
          sysfs: {kernel.mm.transparent_hugepage.enabled: madvise}
          env: {GRPC_GO_LOG_SEVERITY_LEVEL: info}
          envFrom: {https_proxy: {secretKeyRef: {name: proxy, key: url}}}
          udev: {rules: ['SUBSYSTEM=="drm", GROUP="44"']}
          baseRuntimeSpecOverrides: {process: {rlimits: [{type: RLIMIT_NOFILE, hard: 1024, soft: 1024}]}}
          kernel:
            modules:
              # For the backups.
              - name: nbd
                parameters: [nbds_max=4]
          nodeLabels: {site: lab}
          nodeAnnotations: {owner: platform}
          kubelet:
            nodeIP: {validSubnets: [192.0.2.0/24]}
            clusterDNS: [10.96.0.53]
            extraArgs: {rotate-server-certificates: ["true"]}
            extraConfig: {maxPods: 200}
          controlPlane: {scheduler: {disabled: false}}
          time: {servers: [time.example.com], bootTimeout: 2m0s, disabled: false}
          features:
            hostDNS: {resolveMemberNames: true}
            kubePrism: {enabled: true, port: 7445}
            imageCache: {localEnabled: true}
          network:
            nameservers: [192.0.2.1]
            searchDomains: [example.com]
            disableSearchDomain: true
            extraHostEntries: [{ip: 192.0.2.5, aliases: [nas]}]
            kubespan: {enabled: true, mtu: 1400}
          registries:
            mirrors:
              docker.io: {endpoints: ["https://mirror.example.com/v2/docker"], overridePath: true, skipFallback: true}
        cluster:
          allowSchedulingOnControlPlanes: true
          network: {cni: {name: none}}
          proxy: {disabled: true}
          coreDNS: {disabled: true}
          discovery: {registries: {service: {endpoint: "https://discovery.example.com/"}}}
          apiServer:
            certSANs: [api.example.com]
            extraArgs: {v: ["2"]}
            auditPolicy: {apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}
          controllerManager: {extraArgs: {bind-address: [0.0.0.0]}}
          scheduler: {resources: {requests: {cpu: 50m}}}
          inlineManifests:
            - name: apps
              contents: |
                apiVersion: v1
                kind: Namespace
                metadata: {name: apps}
  deletions:
    - {kind: Config, path: /cluster/apiServer/admissionControl}
    - {kind: Config, path: /machine/nodeLabels/node.kubernetes.io~1exclude-from-external-load-balancers}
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
  - kind: Config
    config:
      machine:
        features:
          kubernetesTalosAPIAccess: {enabled: true, allowedRoles: ["os:reader"], allowedKubernetesNamespaces: [kube-system]}
