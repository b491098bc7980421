# Longhorn's default directory is mounted at the path of the user volume, and hides it.
# contract: v1.13
# machine-type: worker
# want: /machine/kubelet/extraMounts/0
# want: move any data
machine:
  kubelet:
    extraMounts:
      - destination: /var/mnt/longhorn
        type: bind
        source: /var/lib/longhorn
        options: [bind, rshared, rw]
      - destination: /var/lib/longhorn
        type: bind
        source: /var/lib/longhorn
        options: [bind, rshared, rw]
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: disk.dev_path == "/dev/sdb"
  minSize: 50GiB
