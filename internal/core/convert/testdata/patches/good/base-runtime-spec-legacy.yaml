# The same before 1.14.
# contract: v1.13
# machine-type: worker
machine:
  baseRuntimeSpecOverrides:
    process:
      rlimits:
        - type: RLIMIT_NOFILE
          hard: 65536
          soft: 1024
