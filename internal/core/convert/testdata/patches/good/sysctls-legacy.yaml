# The well-known three, numbers without quotes.
# contract: v1.13
# machine-type: worker
machine:
  sysctls:
    vm.max_map_count: 262144
    fs.inotify.max_user_watches: 1048576
    user.max_user_namespaces: 11255
  sysfs:
    devices.system.cpu.cpu0.cpufreq.scaling_governor: performance
