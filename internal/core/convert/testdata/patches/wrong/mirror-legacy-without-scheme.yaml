# containerd would be told of no host at all.
# contract: v1.12
# machine-type: worker
# want: /machine/registries/mirrors/docker.io/endpoints/0
# want: with its scheme
machine:
  registries:
    mirrors:
      docker.io:
        endpoints:
          - registry.home.arpa:5000
