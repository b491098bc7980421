# Audit log without noise: nothing for health checks, bodies for changes of RBAC only.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeAuditPolicyConfig
configuration:
  apiVersion: audit.k8s.io/v1
  kind: Policy
  omitStages:
    - RequestReceived
  rules:
    - level: None
      nonResourceURLs: ["/livez*", "/readyz*", "/healthz*", "/version"]
    - level: None
      users: ["system:kube-proxy"]
      verbs: [watch]
      resources:
        - group: ""
          resources: [endpoints, services, services/status]
    - level: Metadata
      resources:
        - group: ""
          resources: [secrets, configmaps]
        - group: authentication.k8s.io
          resources: [tokenreviews]
    - level: RequestResponse
      resources:
        - group: rbac.authorization.k8s.io
      verbs: [create, update, patch, delete]
    - level: Metadata
      omitManagedFields: true
