# What a machine is follows from its object.
# contract: v1.14
# machine-type: worker
# want: /machine/type
# want: role
machine:
  type: controlplane
