// SPDX-License-Identifier: Apache-2.0

package builder

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

// The patch from References reads its private key from key WireguardKey of Secret WireguardSecret, and a file
// containing NFSSetting from a ConfigMap.
const (
	WireguardSecret = "wireguard"
	WireguardKey    = "private"
	NFSSetting      = "nfsvers=4.1"
)

// References returns a Cluster's indirect config inputs. The TalosConfigPatch "references" reads a file from the
// included ConfigMap "nfs" and a private key from WireguardSecret, which the test must create. The TalosStorage
// "longhorn" selects machines by their "role" label.
func References(cluster, role string) These {
	const configMap, key = "nfs", "nfsmount.conf"

	patch := Patch(cluster, "references",
		machineconfigv1alpha1.Document{
			Kind: "EtcFileConfig", EtcFileConfig: &machineconfigv1alpha1.EtcFileConfig{
				Name: key, Mode: new(machineconfigv1alpha1.RuntimeEtcFileMode(0o644)),
				ContentsFrom: &machineconfigv1alpha1.ValueSource{ConfigMapKeyRef: &machineconfigv1alpha1.ConfigMapKeyReference{Name: configMap, Key: key}},
			},
		},
		machineconfigv1alpha1.Document{
			Kind: "WireguardConfig", WireguardConfig: &machineconfigv1alpha1.WireguardConfig{
				Name: "wg0", ListenPort: new(int64(51820)),
				PrivateKeySecretRef: &machineconfigv1alpha1.SecretKeyReference{Name: WireguardSecret, Key: WireguardKey},
			},
		})

	storage := &bootstrapv1.TalosStorage{
		TypeMeta:   kindIn(bootstrapv1.GroupVersion, "TalosStorage"),
		ObjectMeta: metav1.ObjectMeta{Name: "longhorn"},
		Spec: bootstrapv1.TalosStorageSpec{
			ClusterTargeting: bootstrapv1.ClusterTargeting{ClusterName: cluster},
			MachineTargeting: bootstrapv1.MachineTargeting{MachineSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"role": role}}},
			Preset:           bootstrapv1.StoragePresetLonghornV1,
			Volume: bootstrapv1.StorageVolume{
				Type: bootstrapv1.StorageVolumePartition, DiskSelector: `disk.transport == "nvme"`, MinSize: "100GiB",
			},
		},
	}

	settings := &corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Name: configMap}, Data: map[string]string{key: NFSSetting},
	}

	return append(These(patch.Objects()), storage, settings)
}

// Sysctl returns a document that sets one sysctl.
func Sysctl(name, value string) machineconfigv1alpha1.Document {
	return machineconfigv1alpha1.Document{Kind: "SysctlConfig", SysctlConfig: &machineconfigv1alpha1.SysctlConfig{Params: map[string]string{name: value}}}
}

// LegacySysctl is Sysctl for any version of Talos.
func LegacySysctl(name, value string) machineconfigv1alpha1.Document {
	machine := &machineconfigv1alpha1.V1alpha1MachineConfig{Sysctls: map[string]string{name: value}}

	return machineconfigv1alpha1.Document{Kind: machineconfigv1alpha1.KindConfig, Config: &machineconfigv1alpha1.Config{Machine: machine}}
}
