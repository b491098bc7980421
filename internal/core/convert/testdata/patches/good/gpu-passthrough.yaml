# Whole GPU for a virtual machine: bind it to vfio-pci, with IOMMU modules.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: PCIDriverRebindConfig
name: "0000:04:00.0"
targetDriver: vfio-pci
---
apiVersion: v1alpha1
kind: PCIDriverRebindConfig
name: "0000:04:00.1"
targetDriver: vfio-pci
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: vfio_pci
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: vfio_iommu_type1
