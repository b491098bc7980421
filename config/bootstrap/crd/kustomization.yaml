# `make generate` generates the CRDs, including their labels, from the API types.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- bases/bootstrap.ichor.maesh.dev_talosclusterconfigs.yaml
- bases/bootstrap.ichor.maesh.dev_talosconfigpatches.yaml
- bases/bootstrap.ichor.maesh.dev_talosconfigs.yaml
- bases/bootstrap.ichor.maesh.dev_talosconfigtemplates.yaml
- bases/bootstrap.ichor.maesh.dev_talosstorages.yaml
