# Everything that the control-plane provider installs: `kustomize build config/controlplane/default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ichor-controlplane-system
namePrefix: ichor-controlplane-
labels:
- includeSelectors: true
  pairs:
    cluster.x-k8s.io/provider: control-plane-ichor
resources:
- namespace.yaml
- ../crd
- ../rbac
- ../policy
- ../manager
- ../webhook
- ../certmanager
patches:
- path: manager_webhook_patch.yaml
- path: webhook_ca_patch.yaml
replacements:
- source:
    kind: Certificate
    group: cert-manager.io
    name: serving-cert
    fieldPath: metadata.namespace
  targets:
  - select:
      kind: ValidatingWebhookConfiguration
    fieldPaths:
    - metadata.annotations.[cert-manager.io/inject-ca-from]
    options:
      delimiter: /
      index: 0
  - select:
      kind: MutatingWebhookConfiguration
    fieldPaths:
    - metadata.annotations.[cert-manager.io/inject-ca-from]
    options:
      delimiter: /
      index: 0
- source:
    kind: Certificate
    group: cert-manager.io
    name: serving-cert
    fieldPath: metadata.name
  targets:
  - select:
      kind: ValidatingWebhookConfiguration
    fieldPaths:
    - metadata.annotations.[cert-manager.io/inject-ca-from]
    options:
      delimiter: /
      index: 1
  - select:
      kind: MutatingWebhookConfiguration
    fieldPaths:
    - metadata.annotations.[cert-manager.io/inject-ca-from]
    options:
      delimiter: /
      index: 1
- source:
    kind: Service
    version: v1
    name: webhook-service
    fieldPath: metadata.name
  targets:
  - select:
      kind: Certificate
      group: cert-manager.io
    fieldPaths:
    - spec.dnsNames.0
    - spec.dnsNames.1
    options:
      delimiter: .
      index: 0
- source:
    kind: Service
    version: v1
    name: webhook-service
    fieldPath: metadata.namespace
  targets:
  - select:
      kind: Certificate
      group: cert-manager.io
    fieldPaths:
    - spec.dnsNames.0
    - spec.dnsNames.1
    options:
      delimiter: .
      index: 1
