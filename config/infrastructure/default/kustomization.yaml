# Everything that the infrastructure provider installs: `kustomize build config/infrastructure/default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ichor-infrastructure-system
namePrefix: ichor-infrastructure-
labels:
- includeSelectors: true
  pairs:
    cluster.x-k8s.io/provider: infrastructure-ichor
resources:
- namespace.yaml
- ../crd
- ../rbac
- ../policy
- ../manager
