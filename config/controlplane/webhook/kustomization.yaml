# manifests.yaml is generated from the markers in controlplane/webhooks: `make generate`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- manifests.yaml
- mutating.yaml
- service.yaml
configurations:
- kustomizeconfig.yaml
