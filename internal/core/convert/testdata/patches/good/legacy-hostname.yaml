# The hostname of older formats: the document that is generated for it makes room.
# contract: v1.13
# machine-type: worker
machine:
  network:
    hostname: worker-1
