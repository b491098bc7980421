# A named document without its name.
# contract: v1.14
# machine-type: worker
# want: RegistryMirrorConfig
# want: name
apiVersion: v1alpha1
kind: RegistryMirrorConfig
endpoints:
  - url: https://mirror.corp.example.com
