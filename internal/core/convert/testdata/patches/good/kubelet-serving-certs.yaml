# metrics-server with verified kubelets: certificates asked from the cluster, approved by an approver.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs:
  rotate-server-certificates: "true"
---
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: kubelet-serving-cert-approver
url: https://manifests.corp.example.com/kubelet-serving-cert-approver/standalone-install.yaml
---
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: metrics-server
url: https://manifests.corp.example.com/metrics-server/components.yaml
