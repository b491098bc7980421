# Lets Cluster API's core manager clone templates and own the clones.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: capi-aggregated-role
  labels:
    cluster.x-k8s.io/aggregate-to-manager: "true"
rules:
- apiGroups:
  - infrastructure.ichor.maesh.dev
  resources:
  - simclusters
  - simclustertemplates
  - simmachinepools
  - simmachines
  - simmachinetemplates
  - simremediations
  - simremediationtemplates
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
---
# Exactly the verbs that Ichor's release grants on real providers, so that tests fail if the manager needs more.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: controlplane-aggregated-role
  labels:
    controlplane.ichor.maesh.dev/aggregate-to-manager: "true"
rules:
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [simmachines]
  verbs: [create, delete, list, patch, watch]
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [simmachinetemplates]
  verbs: [get, list, patch, watch]
