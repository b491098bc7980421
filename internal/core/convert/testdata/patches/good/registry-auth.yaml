# Private registry with a robot account, GitHub's with a token.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: harbor.corp.example.com
username: robot$talos
password: hunter2-9sKd4LwXb6Rc1Jf8Mg3Py5Ua
---
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: ghcr.io
username: platform-bot
password: ghp_hunter2NotARealTokenButLooksLikeOne
---
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: registry.azure.example
identityToken: eyJhbGciOiJSUzI1NiJ9.hunter2.c2lnbmF0dXJl
