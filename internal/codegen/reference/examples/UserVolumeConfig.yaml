- kind: UserVolumeConfig
  userVolumeConfig:
    name: data                    # at /var/mnt/data
    provisioning:
      diskSelector:
        match: disk.transport == "nvme" && !system_disk   # the one without Talos; one by name: disk.serial == "S1"
      minSize: 50GiB               # no disk with less; without maxSize, it takes all of the disk
    filesystem: {type: xfs}
    encryption:                   # leave it out for a volume in the clear
      provider: luks2
      keys:
        - slot: 0
          tpm: {}
