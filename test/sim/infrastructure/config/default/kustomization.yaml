# Everything that the provider installs: `kubectl kustomize test/sim/infrastructure/config/default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ichor-infrastructure-sim-system
namePrefix: ichor-infrastructure-sim-
labels:
- includeSelectors: true
  pairs:
    cluster.x-k8s.io/provider: infrastructure-sim
resources:
- namespace.yaml
- ../crd
- ../rbac
- ../manager
- ../policy
