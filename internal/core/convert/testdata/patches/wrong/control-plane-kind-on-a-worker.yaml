# Workers run no API server.
# contract: v1.14
# machine-type: worker
# want: KubeAPIServerConfig
# want: control-plane
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  event-ttl: 3h
