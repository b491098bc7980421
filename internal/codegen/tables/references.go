// SPDX-License-Identifier: Apache-2.0

package tables

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// references lists the fields whose values come from Secrets and ConfigMaps, so that patches can be kept in Git.
func references() []model.ReferenceRow {
	return slices.Concat(credentials(), contents(), pods(), admissionPlugins(), upstreamReferences())
}

// credentials lists the user-supplied fields that are always secret. Talos redacts all of them.
func credentials() []model.ReferenceRow {
	const (
		network    = "config/types/network."
		cri        = "config/types/cri."
		registries = "TalosClusterConfig.spec.registries[]"
		redacts    = "Talos redacts it"
	)

	rows := []model.ReferenceRow{
		{Go: cri + "RegistryAuthConfigV1Alpha1.RegistryAuth"},
		{Go: cri + "RegistryAuthConfigV1Alpha1.RegistryIdentityToken"},
		{Go: cri + "RegistryAuthConfigV1Alpha1.RegistryPassword"},
		{Go: "config/types/meta.CertificateAndKey.Key"},
		{Go: "github.com/siderolabs/crypto/x509.PEMEncodedCertificateAndKey.Key", Instead: registries + ".tls.clientCertificateSecretRef"},
		{Go: "config/types/block.EncryptionKeyStatic.KeyData"},
		{Go: legacy + "EncryptionKeyStatic.KeyData"},
		{Go: network + "HCloudVIPConfigV1Alpha1.APIToken"},
		{Go: network + "WireguardConfigV1Alpha1.WireguardPrivateKey"},
		{Go: network + "WireguardPeer.WireguardPresharedKey"},
		{Go: legacy + "DeviceWireguardConfig.WireguardPrivateKey"},
		{Go: legacy + "RegistryAuthConfig.RegistryAuth", Instead: registries + ".authSecretRef"},
		{Go: legacy + "RegistryAuthConfig.RegistryIdentityToken", Instead: registries + ".authSecretRef"},
		{Go: legacy + "RegistryAuthConfig.RegistryPassword", Instead: registries + ".authSecretRef"},
		{Go: legacy + "VIPEquinixMetalConfig.EquinixMetalAPIToken"},
		{Go: legacy + "VIPHCloudConfig.HCloudAPIToken"},
	}

	for i := range rows {
		rows[i].As = model.Credential
		rows[i].Reason = redacts
	}

	return rows
}

// contents lists the free-form fields that may hold a secret. Talos redacts none of them.
func contents() []model.ReferenceRow {
	const (
		environment = "variables often hold tokens and passwords"
		headers     = "headers carry tokens"
		file        = "a file may hold anything"
		manifest    = "manifests may hold Secrets"
	)

	rows := []model.ReferenceRow{
		{Go: "config/types/container.ContainerConfigV1Alpha1.ContainerEnvironment", Reason: environment},
		{Go: "config/types/cri.CRICustomizationConfigV1Alpha1.CustomizationContent", Reason: file},
		{Go: "config/types/runtime.EnvironmentV1Alpha1.EnvironmentVariables", Reason: environment},
		{Go: "config/types/runtime.EtcFileConfigV1Alpha1.Contents", Reason: file},
		{Go: "config/types/runtime/extensions.ConfigFile.ConfigFileContent", Reason: file},
		{Go: "config/types/runtime/extensions.ServiceConfigV1Alpha1.ServiceEnvironment", Reason: environment},
		{Go: modernK8s + "KubeAPIServerConfigV1Alpha1.PodEnv", Reason: environment},
		{Go: modernK8s + "KubeControllerManagerConfigV1Alpha1.PodEnv", Reason: environment},
		{Go: modernK8s + "KubeExternalManifestConfigV1Alpha1.HeadersSpec", Reason: headers},
		{Go: modernK8s + "KubeInlineManifestConfigV1Alpha1.ManifestSpec", Reason: manifest},
		{Go: modernK8s + "KubeSchedulerConfigV1Alpha1.PodEnv", Reason: environment},
		{Go: legacy + "APIServerConfig.EnvConfig", Reason: environment},
		{Go: legacy + "ClusterConfig.ExtraManifestHeaders", Reason: headers},
		{Go: legacy + "ClusterInlineManifest.InlineManifestContents", Reason: manifest},
		{Go: legacy + "ControllerManagerConfig.EnvConfig", Reason: environment},
		{Go: legacy + "MachineConfig.MachineEnv", Reason: environment},
		{Go: legacy + "MachineFile.FileContent", Reason: file},
		{Go: legacy + "SchedulerConfig.EnvConfig", Reason: environment},
	}

	for i := range rows {
		rows[i].As = model.Content
	}

	return rows
}

// pods lists the fields that hold whole pods, each of which would need about 330 KB of schema.
func pods() []model.ReferenceRow {
	const large = "a pod's schema alone is larger than a CRD may be"

	return []model.ReferenceRow{
		{Go: modernK8s + "KubeStaticPodConfigV1Alpha1.PodSpec", As: model.Pod, Reason: large},
		{Go: legacy + "MachineConfig.MachinePods", As: model.Pod, Reason: large},
	}
}

// objects lists the structs whose custom encoding is an object of base64 strings.
func objects() []model.ObjectRow {
	return []model.ObjectRow{
		{
			Go:     "github.com/siderolabs/crypto/x509.PEMEncodedCertificateAndKey",
			Wire:   map[string]string{"Crt": "crt", "Key": "key"},
			Reason: "its fields have no names on the wire but in its own encoder",
		},
	}
}

// admissionPlugins lets any admission plugin be configured by reference. Only PodSecurity also has a typed form.
func admissionPlugins() []model.ReferenceRow {
	const reason = "each plugin has its own schema"

	return []model.ReferenceRow{
		{Go: modernK8s + "KubeAdmissionControlConfigV1Alpha1.PluginConfig", As: model.Configuration, Reason: reason},
		{Go: legacy + "AdmissionPluginConfig.PluginConfiguration", As: model.Configuration, Reason: reason},
	}
}
