# STATE has a fixed size.
# contract: v1.14
# machine-type: worker
# want: STATE
# want: provisioning
apiVersion: v1alpha1
kind: VolumeConfig
name: STATE
provisioning:
  maxSize: 1GiB
