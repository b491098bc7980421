# Restricts the manager and its RBAC permissions to one namespace. Replace my-clusters here and in rights.yaml, then run
# `kustomize build config/infrastructure/namespaced`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../default
- rights.yaml
patches:
# The ClusterRole is kept: a RoleBinding grants its permissions only in its own namespace.
- patch: |-
    $patch: delete
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: ichor-infrastructure-manager-rolebinding
- target:
    kind: Deployment
    name: ichor-infrastructure-controller-manager
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --namespace=my-clusters
