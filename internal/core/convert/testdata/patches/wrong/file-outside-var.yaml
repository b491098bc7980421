# Talos' file system is read-only there: EtcFileConfig is for /etc.
# contract: v1.13
# machine-type: worker
# want: /machine/files/0/path
# want: /var
machine:
  files:
    - op: create
      path: /etc/nfsmount.conf
      permissions: 0o644
      content: |
        [ NFSMount_Global_Options ]
        nfsvers=4.2
