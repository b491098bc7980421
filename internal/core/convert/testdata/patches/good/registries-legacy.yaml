# Mirrors, login and authority, all below machine.registries.
# contract: v1.12
# machine-type: worker
machine:
  registries:
    mirrors:
      docker.io:
        endpoints:
          - https://harbor.corp.example.com/v2/docker-hub
        overridePath: true
        skipFallback: true
      registry.k8s.io:
        endpoints: [https://harbor.corp.example.com/v2/k8s]
        overridePath: true
    config:
      harbor.corp.example.com:
        auth:
          username: talos
          password: hunter2nWs6yEb1uRm4x
        tls:
          ca: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJ3VENDQVdlZ0F3SUJBZ0lVUUU4SFpXSnZaMmIyYldYKzk4bWFhYTBHQkZVd0NnWUlLb1pJemowRUF3SXcKTlRFVk1CTUdBMVVFQ2d3TVJYaGhiWEJzWlNCRGIzSndNUnd3R2dZRFZRUUREQk5GZUdGdGNHeGxJRkpsWjJsegpkSEo1SUVOQk1DQVhEVEkyTVRFek1EQXhNREF3TVZvWUR6SXhNall4TVRBMk1ERXdNREF4V2pBMU1SVXdFd1lEClZRUUtEQXhGZUdGdGNHeGxJRU52Y25BeEhEQWFCZ05WQkFNTUUwVjRZVzF3YkdVZ1VtVm5hWE4wY25rZ1EwRXcKV1RBVEJnY3Foa2pPUFFJQkJnZ3Foa2pPUFFNQkJ3TkNBQVJxaDdnOUxyMmU2cW9FTXlTeEpmTlhGZ2R0S3VWTQpucloxMzJraUk4T0h6Q0tJMEJueUlSTlgreHd4ZnB0bGlxWi9sbk5XelJXakVwMXBQVi9XUlZJMG8xTXdVVEFkCkJnTlZIUTRFRmdRVVIxOHljQ2M0U05MTmltNlZzOFJJU2tXeGo1b3dId1lEVlIwakJCZ3dGb0FVUjE4eWNDYzQKU05MTmltNlZzOFJJU2tXeGo1b3dEd1lEVlIwVEFRSC9CQVV3QXdFQi96QUtCZ2dxaGtqT1BRUURBZ05JQURCRgpBaUFzUkZXZzA0SXhoaHgrNG56b25kNnpLdk83cGwrNWEyNjJ4bk0xMFpBaTVRSWhBTXRDM3ZLL3RQR3V5RXQ1CkJEZDNzbnA5KytrK2FrdjBiWmhyb1V5U0NRU2kKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
