# A mount that hides what the kubelet has.
# contract: v1.12
# machine-type: worker
# want: /machine/kubelet/extraMounts/0/destination
# want: would hide /var/lib/kubelet/pki
machine:
  kubelet:
    extraMounts:
      - source: /var/data/kubelet
        destination: /var/lib/kubelet
        type: bind
        options: [bind, rshared, rw]
