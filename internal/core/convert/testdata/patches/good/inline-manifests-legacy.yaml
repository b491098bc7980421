# Inline manifests of a cluster with the older format, one of them with several objects.
# contract: v1.12
# machine-type: controlplane
cluster:
  inlineManifests:
    - name: storage-namespace
      contents: |
        apiVersion: v1
        kind: Namespace
        metadata:
          name: longhorn-system
          labels:
            pod-security.kubernetes.io/enforce: privileged
    - name: reader-role
      contents: |
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRole
        metadata:
          name: metrics-reader
        rules:
          - nonResourceURLs: ["/metrics"]
            verbs: ["get"]
        ---
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRoleBinding
        metadata:
          name: metrics-reader
        roleRef:
          apiGroup: rbac.authorization.k8s.io
          kind: ClusterRole
          name: metrics-reader
        subjects:
          - kind: Group
            apiGroup: rbac.authorization.k8s.io
            name: monitoring
  extraManifestHeaders:
    Accept: application/yaml
