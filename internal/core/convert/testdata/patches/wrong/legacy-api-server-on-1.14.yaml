# So have the API server's arguments.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/apiServer/extraArgs
# want: KubeAPIServerConfig (extraArgs)
cluster:
  apiServer:
    extraArgs:
      event-ttl: 3h
