# A cluster template for Sidero's providers.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name:   "${NAME}"}  # spacing stays
spec:
  clusterNetwork:
    pods:
      cidrBlocks: ["${PODS}"]
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.cluster.x-k8s.io, kind: TalosControlPlane, name: "${NAME}"}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxCluster, name: "${NAME}"}
--- # the control plane
apiVersion: controlplane.cluster.x-k8s.io/v1alpha3
kind: TalosControlPlane
metadata:
  name: &name ${NAME}
spec:
  replicas: ${REPLICAS:=3} # an odd number
  version: v1.34.1
  infrastructureTemplate:
    apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
    kind: ProxmoxMachineTemplate
    name: *name
  rolloutStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0}}
  controlPlaneConfig:
    controlplane:
      generateType: controlplane
      talosVersion: v1.9.5
      hostname: {source: MachineName}
      configPatches:
        - {op: replace, path: /machine/install, value: {disk: /dev/vda, image: "ghcr.io/siderolabs/installer:v1.12.6", wipe: no}}
        - {op: replace, path: /cluster/network, value: {cni: {name: none}, podSubnets: ["${PODS}"]}}
        - {op: add, path: /cluster/proxy, value: {disabled: true}}
        - {op: remove, path: /cluster/apiServer/admissionControl}
        - {op: add, path: /cluster/apiServer/certSANs, value: [api.example.com]}
        - {op: replace, path: /cluster/controlPlane/endpoint, value: "https://192.0.2.10:6443"}
        - op: replace
          path: /cluster/allowSchedulingOnControlPlanes
          value: ${SCHEDULE}
      strategicPatches:
        - |
          - op: add
            path: /machine/network/interfaces
            value:
              - interface: eth0
                dhcp: true
                mtu: ${MTU}
                vip: {ip: ${VIP}}
        - |
          machine:
            network:
              nameservers: ${DNS}
            nodeLabels:
              $$patch: delete
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: workers}
spec:
  clusterName: ${NAME}
  template:
    spec:
      clusterName: ${NAME}
      version: v1.34.1
      bootstrap:
        configRef:
          apiGroup: "bootstrap.cluster.x-k8s.io"
          kind: TalosConfigTemplate
          name: ${NAME}
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxMachineTemplate, name: workers}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1alpha3
kind: TalosConfigTemplate
metadata:
  name: ${NAME}
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: '{"spec":{"template":{"spec":{"strategicPatches":["password: hunter2"]}}}}'
spec:
  template:
    spec:
      generateType: join
      talosVersion: ${TALOS_VERSION}
      hostname: {source: InfrastructureName}
      strategicPatches:
        - |
          machine:
            nodeLabels: {example.com/mtu: ${MTU}}
            kubelet:
              extraConfig: {maxPods: ${MAX_PODS}}
            files:
              - {op: create, path: /var/motd, permissions: 0o644, content: "Welcome to ${NAME}\n"}
          ---
          apiVersion: v1alpha1
          kind: RegistryAuthConfig
          name: registry.example.com
          username: puller
          password: hunter2
          ---
          apiVersion: v1alpha1
          kind: ResolverConfig
          nameservers:
            - address: ${VIP}
