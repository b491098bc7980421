# The definitions are generated from the API types, labels included: `make generate`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- bases/infrastructure.ichor.maesh.dev_simclusters.yaml
- bases/infrastructure.ichor.maesh.dev_simclustertemplates.yaml
- bases/infrastructure.ichor.maesh.dev_simmachines.yaml
- bases/infrastructure.ichor.maesh.dev_simmachinepools.yaml
- bases/infrastructure.ichor.maesh.dev_simmachinetemplates.yaml
- bases/infrastructure.ichor.maesh.dev_simremediations.yaml
- bases/infrastructure.ichor.maesh.dev_simremediationtemplates.yaml
