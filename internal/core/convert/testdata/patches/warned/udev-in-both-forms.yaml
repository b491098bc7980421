# Old udev rules beside the new document, whose rules are the only ones that a node takes.
# contract: v1.14
# want: /machine/udev/rules/0
# want: write it as UdevRulesConfig (rules)
machine:
  udev:
    rules:
      - SUBSYSTEM=="drm", KERNEL=="renderD*", GROUP="44", MODE="0660"
---
apiVersion: v1alpha1
kind: UdevRulesConfig
rules:
  - SUBSYSTEM=="usb", ATTR{idVendor}=="1a6e", MODE="0664"
