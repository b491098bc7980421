# VLANs end at 4094.
# contract: v1.14
# machine-type: worker
# want: /vlanID
# want: 4094
apiVersion: v1alpha1
kind: VLANConfig
name: eth0.5000
vlanID: 5000
parent: eth0
