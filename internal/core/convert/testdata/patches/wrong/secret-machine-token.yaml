# The token that machines join with.
# contract: v1.14
# machine-type: worker
# want: /machine/token
# want: secrets bundle
machine:
  token: 5py8o6.s9sb0wjxkcsovtij
