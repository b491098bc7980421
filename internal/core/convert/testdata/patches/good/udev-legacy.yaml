# Stable name for the Zigbee stick.
# contract: v1.12
# machine-type: worker
machine:
  udev:
    rules:
      - 'SUBSYSTEM=="tty", ATTRS{idVendor}=="1a86", ATTRS{idProduct}=="55d4", SYMLINK+="zigbee", GROUP="20", MODE="0660"'
