# Labels as a list, as on a command line.
# contract: v1.13
# machine-type: worker
# want: /machine/nodeLabels
# want: want a map, found a list
machine:
  nodeLabels:
    - example.com/pool=a
