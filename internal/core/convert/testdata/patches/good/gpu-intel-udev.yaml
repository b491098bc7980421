# Transcoding on the integrated GPU: group of the render nodes.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: UdevRulesConfig
rules:
  - SUBSYSTEM=="drm", KERNEL=="renderD*", GROUP="44", MODE="0660"
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: i915
parameters: [enable_guc=3]
