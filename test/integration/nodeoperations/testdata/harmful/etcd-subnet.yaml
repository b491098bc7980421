apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: etcd-subnet}
spec:
  clusterName: c
  layer: Role
  role: ControlPlane
  documents:
    - kind: Config
      config: {cluster: {etcd: {advertisedSubnets: [10.99.0.0/24]}}}
