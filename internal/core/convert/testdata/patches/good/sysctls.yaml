# Kernel settings of a search and streaming cluster.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.max_map_count: "262144"
  fs.inotify.max_user_watches: "1048576"
  fs.inotify.max_user_instances: "8192"
  net.core.somaxconn: "65535"
  net.core.rmem_max: "7500000"
  net.ipv4.tcp_congestion_control: bbr
  net.ipv4.neigh.default.gc_thresh3: "8192"
  user.max_user_namespaces: "11255"
---
apiVersion: v1alpha1
kind: SysfsConfig
params:
  devices.system.cpu.cpu0.cpufreq.scaling_governor: performance
  module.zswap.parameters.enabled: "N"
