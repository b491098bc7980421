# A directory that Talos, whose file system is read-only, cannot make.
# contract: v1.13
# machine-type: worker
# want: /machine/kubelet/extraMounts/0/source
# want: use a directory under /var
machine:
  kubelet:
    extraMounts:
      - destination: /data
        type: bind
        source: /data
        options: [bind, rshared, rw]
