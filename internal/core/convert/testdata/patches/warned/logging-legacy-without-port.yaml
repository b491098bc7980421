# The port of syslog is not taken for granted.
# contract: v1.13
# machine-type: worker
# want: /machine/logging/destinations/0/endpoint
# want: host and port
machine:
  logging:
    destinations:
      - endpoint: udp://logs.home.arpa
        format: json_lines
