# On which link?
# contract: v1.13
# machine-type: worker
# want: /parent
apiVersion: v1alpha1
kind: VLANConfig
name: storage
vlanID: 300
