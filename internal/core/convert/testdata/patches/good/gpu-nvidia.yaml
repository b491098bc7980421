# NVIDIA GPU workers: modules of the extension, the runtime, label and taint for the device plugin.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvidia
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvidia_uvm
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvidia_drm
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvidia_modeset
---
apiVersion: v1alpha1
kind: SysctlConfig
params:
  net.core.bpf_jit_harden: "1"
---
apiVersion: v1alpha1
kind: CRICustomizationConfig
name: nvidia-default-runtime
content: |
  [plugins]
    [plugins."io.containerd.cri.v1.runtime"]
      [plugins."io.containerd.cri.v1.runtime".containerd]
        default_runtime_name = "nvidia"
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  accelerator: nvidia-l40s
taints:
  nvidia.com/gpu: present:NoSchedule
