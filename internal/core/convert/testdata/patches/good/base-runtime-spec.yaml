# Databases want more open files in each container.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: CRIBaseRuntimeSpecConfig
overrides:
  process:
    rlimits:
      - type: RLIMIT_NOFILE
        hard: 1048576
        soft: 524288
