# Nor is the token.
# contract: v1.13
# machine-type: worker
# want: /machine/token
machine:
  token:
    $patch: delete
