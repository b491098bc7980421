# Lets Cluster API's core manager, and the manager of Ichor's control planes, clone templates and own what they make of them. Each gathers
# such roles by its label.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: capi-aggregated-role
  labels:
    cluster.x-k8s.io/aggregate-to-manager: "true"
    controlplane.ichor.maesh.dev/aggregate-to-manager: "true"
rules:
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simclusters
  - simclustertemplates
  - simmachinepools
  - simmachines
  - simmachinetemplates
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simclusters/finalizers
  - simmachinepools/finalizers
  - simmachines/finalizers
  verbs:
  - update
