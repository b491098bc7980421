# Login in the address of the log server.
# contract: v1.14
# machine-type: worker
# want: endpoint
# want: user or password in a URL
machine:
  logging:
    destinations:
      - endpoint: tcp://node:hunter2@logs.corp.example.com:6051/
        format: json_lines
