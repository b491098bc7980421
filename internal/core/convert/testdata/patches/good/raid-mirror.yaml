# Two identical SSDs as a mirror.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: RAIDArrayConfig
name: data
level: raid1
metadata: "1.2"
provisioning:
  volumeSelector:
    match: disk.model == "Samsung SSD 870" && disk.size > 900u * GB
