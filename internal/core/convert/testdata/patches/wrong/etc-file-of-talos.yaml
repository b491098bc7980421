# A file that Talos writes itself.
# contract: v1.14
# machine-type: worker
# want: EtcFileConfig
# want: managed by Talos
apiVersion: v1alpha1
kind: EtcFileConfig
name: resolv.conf
mode: 0o644
contents: nameserver 1.1.1.1
