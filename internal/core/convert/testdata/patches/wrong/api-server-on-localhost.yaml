# From a hardening guide for a single machine.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/apiServer/extraArgs/bind-address
# want: loopback
cluster:
  apiServer:
    extraArgs:
      bind-address: 127.0.0.1
