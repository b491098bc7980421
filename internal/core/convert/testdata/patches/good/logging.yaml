# Logs of services and kernel to Vector, tagged by site.
# contract: v1.14
# machine-type: worker
machine:
  logging:
    destinations:
      - endpoint: tcp://vector.corp.example.com:6051/
        format: json_lines
        extraTags:
          site: fra1
          rack: r12
      - endpoint: udp://127.0.0.1:6050/
        format: json_lines
---
apiVersion: v1alpha1
kind: KmsgLogConfig
name: vector
url: tcp://vector.corp.example.com:6052/
