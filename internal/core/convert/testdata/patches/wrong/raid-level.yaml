# Talos makes mirrors only.
# contract: v1.14
# machine-type: worker
# want: level
# want: raid1
apiVersion: v1alpha1
kind: RAIDArrayConfig
name: data
level: raid5
provisioning:
  volumeSelector:
    match: disk.rotational
