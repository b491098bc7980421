# A whole machine config, as made by talosctl gen config.
# contract: v1.13
# machine-type: worker
version: v1alpha1
debug: false
persist: true
machine:
  type: worker
  token: 5py8o6.s9sb0wjxkcsovtij
  ca:
    crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJ3VENDQVdlZ0F3SUJBZ0lVUUU4SFpXSnZaMmIyYldYKzk4bWFhYTBHQkZVd0NnWUlLb1pJemowRUF3SXcKTlRFVk1CTUdBMVVFQ2d3TVJYaGhiWEJzWlNCRGIzSndNUnd3R2dZRFZRUUREQk5GZUdGdGNHeGxJRkpsWjJsegpkSEo1SUVOQk1DQVhEVEkyTVRFek1EQXhNREF3TVZvWUR6SXhNall4TVRBMk1ERXdNREF4V2pBMU1SVXdFd1lEClZRUUtEQXhGZUdGdGNHeGxJRU52Y25BeEhEQWFCZ05WQkFNTUUwVjRZVzF3YkdVZ1VtVm5hWE4wY25rZ1EwRXcKV1RBVEJnY3Foa2pPUFFJQkJnZ3Foa2pPUFFNQkJ3TkNBQVJxaDdnOUxyMmU2cW9FTXlTeEpmTlhGZ2R0S3VWTQpucloxMzJraUk4T0h6Q0tJMEJueUlSTlgreHd4ZnB0bGlxWi9sbk5XelJXakVwMXBQVi9XUlZJMG8xTXdVVEFkCkJnTlZIUTRFRmdRVVIxOHljQ2M0U05MTmltNlZzOFJJU2tXeGo1b3dId1lEVlIwakJCZ3dGb0FVUjE4eWNDYzQKU05MTmltNlZzOFJJU2tXeGo1b3dEd1lEVlIwVEFRSC9CQVV3QXdFQi96QUtCZ2dxaGtqT1BRUURBZ05JQURCRgpBaUFzUkZXZzA0SXhoaHgrNG56b25kNnpLdk83cGwrNWEyNjJ4bk0xMFpBaTVRSWhBTXRDM3ZLL3RQR3V5RXQ1CkJEZDNzbnA5KytrK2FrdjBiWmhyb1V5U0NRU2kKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
    key: ""
  certSANs: []
  kubelet:
    image: ghcr.io/siderolabs/kubelet:v1.34.2
    defaultRuntimeSeccompProfileEnabled: true
    disableManifestsDirectory: true
  network: {}
  install:
    disk: /dev/sda
    image: factory.talos.dev/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:v1.13.0
    wipe: false
  features:
    diskQuotaSupport: true
    kubePrism:
      enabled: true
      port: 7445
    hostDNS:
      enabled: true
      forwardKubeDNSToHost: true
cluster:
  id: Y4Njfg8q2YDv2K1nQUpgeNtafrU/F8A81WLJ03mFZOk=
  secret: gzLKv/h72GFJieOOpN1yN21ZlLtlbfIz1pCdEt33VhE=
  controlPlane:
    endpoint: https://10.0.0.10:6443
  clusterName: prod
  network:
    dnsDomain: cluster.local
    podSubnets: [10.244.0.0/16]
    serviceSubnets: [10.96.0.0/12]
  token: 5wrh9g.udbsblza7ixg8xae
  ca:
    crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJ3VENDQVdlZ0F3SUJBZ0lVUUU4SFpXSnZaMmIyYldYKzk4bWFhYTBHQkZVd0NnWUlLb1pJemowRUF3SXcKTlRFVk1CTUdBMVVFQ2d3TVJYaGhiWEJzWlNCRGIzSndNUnd3R2dZRFZRUUREQk5GZUdGdGNHeGxJRkpsWjJsegpkSEo1SUVOQk1DQVhEVEkyTVRFek1EQXhNREF3TVZvWUR6SXhNall4TVRBMk1ERXdNREF4V2pBMU1SVXdFd1lEClZRUUtEQXhGZUdGdGNHeGxJRU52Y25BeEhEQWFCZ05WQkFNTUUwVjRZVzF3YkdVZ1VtVm5hWE4wY25rZ1EwRXcKV1RBVEJnY3Foa2pPUFFJQkJnZ3Foa2pPUFFNQkJ3TkNBQVJxaDdnOUxyMmU2cW9FTXlTeEpmTlhGZ2R0S3VWTQpucloxMzJraUk4T0h6Q0tJMEJueUlSTlgreHd4ZnB0bGlxWi9sbk5XelJXakVwMXBQVi9XUlZJMG8xTXdVVEFkCkJnTlZIUTRFRmdRVVIxOHljQ2M0U05MTmltNlZzOFJJU2tXeGo1b3dId1lEVlIwakJCZ3dGb0FVUjE4eWNDYzQKU05MTmltNlZzOFJJU2tXeGo1b3dEd1lEVlIwVEFRSC9CQVV3QXdFQi96QUtCZ2dxaGtqT1BRUURBZ05JQURCRgpBaUFzUkZXZzA0SXhoaHgrNG56b25kNnpLdk83cGwrNWEyNjJ4bk0xMFpBaTVRSWhBTXRDM3ZLL3RQR3V5RXQ1CkJEZDNzbnA5KytrK2FrdjBiWmhyb1V5U0NRU2kKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
    key: ""
  discovery:
    enabled: true
