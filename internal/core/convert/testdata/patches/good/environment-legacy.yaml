# The same for 1.12, with the settings of gRPC's logs while debugging.
# contract: v1.12
# machine-type: controlplane
machine:
  env:
    http_proxy: http://192.168.1.2:8080
    https_proxy: http://192.168.1.2:8080
    no_proxy: 192.168.1.0/24,127.0.0.1
    GRPC_GO_LOG_VERBOSITY_LEVEL: "99"
    GRPC_GO_LOG_SEVERITY_LEVEL: info
