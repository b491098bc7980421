# Restricts the manager and its RBAC permissions to one namespace. Replace my-clusters here and twice in rights.yaml, then run
# `kustomize build config/bootstrap/namespaced`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../default
- rights.yaml
patches:
# The ClusterRoles are kept: a RoleBinding grants their permissions only in its own namespace.
- patch: |-
    $patch: delete
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: ichor-bootstrap-manager-rolebinding
- patch: |-
    $patch: delete
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: ichor-bootstrap-move-label-rolebinding
- target:
    kind: Deployment
    name: ichor-bootstrap-controller-manager
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --namespace=my-clusters
