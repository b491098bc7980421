# Manifest from a private repository, with the token in its address.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/extraManifests/0
# want: has a token, key or password in the query of a URL
cluster:
  extraManifests:
    - https://git.corp.example.com/api/v4/projects/7/repository/files/cni.yaml/raw?ref=main&private_token=hunter2
