# An authorizer of our own, asked after RBAC; its kubeconfig lies in a directory of the host.
# contract: v1.13
# machine-type: controlplane
cluster:
  apiServer:
    extraVolumes:
      - hostPath: /var/lib/policy
        mountPath: /etc/kubernetes/policy
        readonly: true
    authorizationConfig:
      - type: Webhook
        name: policy
        webhook:
          timeout: 3s
          subjectAccessReviewVersion: v1
          matchConditionSubjectAccessReviewVersion: v1
          authorizedTTL: 5m
          unauthorizedTTL: 30s
          failurePolicy: NoOpinion
          connectionInfo:
            type: KubeConfigFile
            kubeConfigFile: /etc/kubernetes/policy/kubeconfig.yaml
          matchConditions:
            - expression: has(request.resourceAttributes)
            - expression: request.resourceAttributes.namespace != 'kube-system'
