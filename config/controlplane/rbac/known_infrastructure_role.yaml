# Lets the manager create machines from templates for the known infrastructure providers. For another kind or API group,
# add a ClusterRole with the same label and verbs. See docs/kinds/taloscontrolplane.md for an example.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: known-infrastructure-role
  labels:
    controlplane.ichor.maesh.dev/aggregate-to-manager: "true"
rules:
- apiGroups:
  - infrastructure.cluster.x-k8s.io
  resources:
  - awsmachines
  - azuremachines
  - byomachines
  - cloudscalemachines
  - cloudstackmachines
  - devmachines
  - dockermachines
  - domachines
  - gcpmachines
  - harvestermachines
  - hcloudmachines
  - hetznerbaremetalmachines
  - hivelocitymachines
  - ibmpowervsmachines
  - ibmvpcmachines
  - ionoscloudmachines
  - kubevirtmachines
  - linodemachines
  - lxcmachines
  - maasmachines
  - metal3machines
  - metalmachines
  - microvmmachines
  - nutanixmachines
  - ocimachines
  - onemachines
  - openstackmachines
  - oscmachines
  - packetmachines
  - proxmoxmachines
  - scalewaymachines
  - tinkerbellmachines
  - vcdmachines
  - vspheremachines
  - vultrmachines
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - infrastructure.cluster.x-k8s.io
  resources:
  - awsmachinetemplates
  - azuremachinetemplates
  - byomachinetemplates
  - cloudscalemachinetemplates
  - cloudstackmachinetemplates
  - devmachinetemplates
  - dockermachinetemplates
  - domachinetemplates
  - gcpmachinetemplates
  - harvestermachinetemplates
  - hcloudmachinetemplates
  - hetznerbaremetalmachinetemplates
  - hivelocitymachinetemplates
  - ibmpowervsmachinetemplates
  - ibmvpcmachinetemplates
  - ionoscloudmachinetemplates
  - kubevirtmachinetemplates
  - linodemachinetemplates
  - lxcmachinetemplates
  - maasmachinetemplates
  - metal3machinetemplates
  - metalmachinetemplates
  - microvmmachinetemplates
  - nutanixmachinetemplates
  - ocimachinetemplates
  - onemachinetemplates
  - openstackmachinetemplates
  - oscmachinetemplates
  - packetmachinetemplates
  - proxmoxmachinetemplates
  - scalewaymachinetemplates
  - tinkerbellmachinetemplates
  - vcdmachinetemplates
  - vspheremachinetemplates
  - vultrmachinetemplates
  verbs:
  - get
  - list
  - patch
  - watch
# Xen Orchestra
- apiGroups: [vates.infrastructure.cluster.x-k8s.io]
  resources: [xomachines]
  verbs: [create, delete, list, patch, watch]
- apiGroups: [vates.infrastructure.cluster.x-k8s.io]
  resources: [xomachinetemplates]
  verbs: [get, list, patch, watch]
