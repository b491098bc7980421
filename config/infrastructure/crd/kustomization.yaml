# `make generate` generates the CRDs, including their labels, from the API types.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- bases/infrastructure.ichor.maesh.dev_taloshostclusters.yaml
- bases/infrastructure.ichor.maesh.dev_taloshostclustertemplates.yaml
- bases/infrastructure.ichor.maesh.dev_taloshostmachines.yaml
- bases/infrastructure.ichor.maesh.dev_taloshostmachinetemplates.yaml
- bases/infrastructure.ichor.maesh.dev_taloshosts.yaml
