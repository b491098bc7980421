# The scheme is missing.
# contract: v1.14
# machine-type: worker
# want: endpoints
# want: https
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: harbor.corp.example.com/v2/docker-hub
