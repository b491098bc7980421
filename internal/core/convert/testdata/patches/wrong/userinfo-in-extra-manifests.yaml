# Login in the address of a manifest.
# contract: v1.12
# machine-type: controlplane
# want: extraManifests
# want: user or password in a URL
cluster:
  extraManifests:
    - https://deploy:hunter2@git.corp.example.com/base/raw/cni.yaml
