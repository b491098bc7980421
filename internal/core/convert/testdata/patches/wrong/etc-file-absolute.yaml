# The name is relative to /etc.
# contract: v1.14
# machine-type: worker
# want: EtcFileConfig
# want: /etc/nfsmount.conf
apiVersion: v1alpha1
kind: EtcFileConfig
name: /etc/nfsmount.conf
mode: 0o644
contents: "[ NFSMount_Global_Options ]"
