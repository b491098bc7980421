# Case of the VLAN's number.
# contract: v1.14
# machine-type: worker
# want: /vlanId
# want: did you mean "vlanID"
apiVersion: v1alpha1
kind: VLANConfig
name: eth0.10
vlanId: 10
parent: eth0
