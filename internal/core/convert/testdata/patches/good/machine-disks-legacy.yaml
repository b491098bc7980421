# Extra partition from before user volumes existed.
# contract: v1.12
# machine-type: worker
machine:
  disks:
    - device: /dev/sdb
      partitions:
        - mountpoint: /var/mnt/extra
          size: 100GB
        - mountpoint: /var/mnt/rest
