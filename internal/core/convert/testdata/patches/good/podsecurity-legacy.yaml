# Pod Security for a cluster with the older format: restricted by default, rook-ceph exempt.
# contract: v1.13
# machine-type: controlplane
cluster:
  apiServer:
    admissionControl:
      - name: PodSecurity
        configuration:
          apiVersion: pod-security.admission.config.k8s.io/v1
          kind: PodSecurityConfiguration
          defaults:
            enforce: restricted
            enforce-version: latest
          exemptions:
            namespaces:
              - rook-ceph
            runtimeClasses: []
            usernames: []
