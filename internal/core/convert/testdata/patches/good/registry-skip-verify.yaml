# Lab registry with a certificate that nobody signed.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: registry.lab:5000
endpoints:
  - url: https://registry.lab:5000
---
apiVersion: v1alpha1
kind: RegistryTLSConfig
name: registry.lab:5000
insecureSkipVerify: true
