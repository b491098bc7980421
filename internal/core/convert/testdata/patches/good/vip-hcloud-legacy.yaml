# The same in the format of older Talos.
# contract: v1.12
# machine-type: controlplane
machine:
  network:
    interfaces:
      - interface: eth0
        dhcp: true
        vip:
          ip: 198.51.100.45
          hcloud:
            apiToken: hunter2vXc9BnRz4KpHs1DfGj6YuEa8QoItNwMxCyVbSgFdJrPkHlZe3AiUt5OwR
