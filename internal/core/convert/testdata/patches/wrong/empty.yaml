# A file in which nothing stands.
# contract: v1.14
# machine-type: worker
# want: no Talos document
