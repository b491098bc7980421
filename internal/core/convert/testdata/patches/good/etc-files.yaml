# Files below /etc that other programs read: NFS defaults and multipath.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: EtcFileConfig
name: nfsmount.conf
mode: 0o644
contents: |
  [ NFSMount_Global_Options ]
  nfsvers=4.2
  hard=True
  noatime=True
  nconnect=8
---
apiVersion: v1alpha1
kind: EtcFileConfig
name: multipath.conf
mode: 420
contents: |
  defaults {
    user_friendly_names yes
  }
  blacklist {
    devnode "^sd[a-z0-9]+"
  }
