# A line of prose where a document is wanted.
# contract: v1.14
# machine-type: worker
# want: found a string
see the wiki
