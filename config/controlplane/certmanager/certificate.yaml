# cert-manager, which clusterctl installs, issues and renews the webhook serving certificate.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: selfsigned-issuer
  namespace: system
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: serving-cert
  namespace: system
spec:
  # Filled in by the replacements of ../default.
  dnsNames:
  - SERVICE_NAME.SERVICE_NAMESPACE.svc
  - SERVICE_NAME.SERVICE_NAMESPACE.svc.cluster.local
  issuerRef:
    kind: Issuer
    name: selfsigned-issuer
  privateKey:
    rotationPolicy: Always
  # Kustomize does not prefix this name, so the prefix is explicit. The Deployment mounts this Secret.
  secretName: ichor-controlplane-webhook-service-cert
  subject:
    organizations:
    - ichor
