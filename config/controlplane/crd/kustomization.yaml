# `make generate` generates the CRDs, including their labels, from the API types.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- bases/controlplane.ichor.maesh.dev_taloscontrolplanes.yaml
- bases/controlplane.ichor.maesh.dev_taloscontrolplanetemplates.yaml
- bases/controlplane.ichor.maesh.dev_talosconsents.yaml
- bases/controlplane.ichor.maesh.dev_taloshistories.yaml
- bases/controlplane.ichor.maesh.dev_talosnodes.yaml
