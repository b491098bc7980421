# One line slipped to the left.
# contract: v1.14
# machine-type: worker
# want: :11:
# want: indent
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
addresses:
  - address: 10.0.0.5/24
 routes:
  - gateway: 10.0.0.1
