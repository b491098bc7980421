apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- deletion_guard.yaml
- control_plane_ref.yaml
- foreground_deletion.yaml
- lasting_secrets.yaml
- node_metadata.yaml
- retired_annotations.yaml
configurations:
- kustomizeconfig.yaml
