# Patch from a Git repository, encrypted with SOPS.
# contract: v1.13
# machine-type: worker
# want: is encrypted with SOPS: decrypt it first
machine:
  registries:
    config:
      registry.example.com:
        auth:
          username: robot
          password: ENC[AES256_GCM,data:hunter2,iv:AAAA,tag:BBBB,type:str]
sops:
  age:
    - recipient: age1exampleexampleexample
  lastmodified: "2026-01-01T00:00:00Z"
  mac: ENC[AES256_GCM,data:hunter2,iv:AAAA,tag:BBBB,type:str]
  version: 3.9.0
