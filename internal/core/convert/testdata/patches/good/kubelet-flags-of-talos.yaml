# A hardening guide, word by word: two of the flags are what Talos sets anyway.
# contract: v1.13
# machine-type: worker
machine:
  kubelet:
    extraArgs:
      rotate-certificates: "true"
      rotate-server-certificates: "true"
      protect-kernel-defaults: "true"
