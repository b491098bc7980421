# machine: is missing around it.
# contract: v1.13
# machine-type: worker
# want: belongs below machine
kubelet:
  extraArgs:
    rotate-server-certificates: "true"
