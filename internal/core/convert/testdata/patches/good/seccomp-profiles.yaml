# A profile for the batch workloads.
# contract: v1.14
# machine-type: worker
machine:
  seccompProfiles:
    - name: batch.json
      value:
        defaultAction: SCMP_ACT_LOG
        architectures:
          - SCMP_ARCH_X86_64
        syscalls:
          - names: [keyctl, add_key, request_key]
            action: SCMP_ACT_ERRNO
            errnoRet: 1
