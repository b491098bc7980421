# Two mirrors of one registry, one in each form.
# contract: v1.13
# want: /machine/registries/mirrors/docker.io
# want: RegistryMirrorConfig
machine:
  registries:
    mirrors:
      docker.io:
        endpoints: [https://old.example.com]
---
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: https://new.example.com
