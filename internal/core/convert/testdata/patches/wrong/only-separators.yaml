# Nothing but comments and separators: everything was commented out.
# contract: v1.14
# machine-type: worker
# want: no Talos document
---
# machine:
#   sysctls:
#     vm.swappiness: "10"
---
