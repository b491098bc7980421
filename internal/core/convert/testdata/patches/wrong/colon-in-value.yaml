# A value with a colon and a space, without quotes.
# contract: v1.12
# machine-type: worker
# want: :9:
# want: mapping values are not allowed
machine:
  udev:
    rules:
      - rule: SUBSYSTEM=="drm": MODE="0660"
