# Login in the address of a mirror.
# contract: v1.14
# machine-type: worker
# want: endpoints
# want: user or password in a URL
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: https://robot:hunter2@harbor.corp.example.com/v2/docker-hub
