# The one format that Talos sends.
# contract: v1.14
# machine-type: worker
# want: format
# want: json_lines
machine:
  logging:
    destinations:
      - endpoint: udp://10.12.0.6:6050/
        format: syslog
