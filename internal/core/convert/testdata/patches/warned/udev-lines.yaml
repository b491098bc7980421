# A rules file as one entry.
# contract: v1.14
# want: /rules/0
# want: write each rule as a separate entry
apiVersion: v1alpha1
kind: UdevRulesConfig
rules:
  - |
    SUBSYSTEM=="drm", GROUP="44"
    SUBSYSTEM=="usb", MODE="0664"
