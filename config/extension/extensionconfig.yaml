# Registers Ichor's in-place update hooks. Cluster API needs the feature gates RuntimeSDK and InPlaceUpdates.
#
# Cluster API calls the hooks for every MachineDeployment in a selected namespace, whatever its bootstrap provider, and allows only one
# such extension there. Label only the namespaces of Talos clusters.
#
# Delete this object before uninstalling Ichor: Cluster API's core manager does not start while a registered extension is unreachable.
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
  namespaceSelector:
    matchLabels:
      controlplane.ichor.maesh.dev/in-place-updates: Enabled
