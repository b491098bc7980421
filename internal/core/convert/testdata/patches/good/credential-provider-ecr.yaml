# Workers on EC2 pull from ECR with their instance role.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeCredentialProviderConfig
configuration:
  apiVersion: kubelet.config.k8s.io/v1
  kind: CredentialProviderConfig
  providers:
    - name: ecr-credential-provider
      apiVersion: credentialprovider.kubelet.k8s.io/v1
      matchImages:
        - "*.dkr.ecr.*.amazonaws.com"
        - public.ecr.aws
      defaultCacheDuration: 12h
      args: [get-credentials]
