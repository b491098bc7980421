# Registers Ichor's in-place update hooks. Cluster API needs the feature gates RuntimeSDK and InPlaceUpdates, and allows only one such
# extension for a namespace: narrow namespaceSelector if another is registered.
apiVersion: runtime.cluster.x-k8s.io/v1beta2
kind: ExtensionConfig
metadata:
  name: ichor
  annotations:
    runtime.cluster.x-k8s.io/inject-ca-from-secret: ichor-controlplane-system/ichor-controlplane-webhook-service-cert
spec:
  clientConfig:
    service:
      namespace: ichor-controlplane-system
      name: ichor-controlplane-webhook-service
      port: 443
  namespaceSelector: {}
