// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// fingerprinted returns a render input in which every type of source is set.
func fingerprinted(t *testing.T) machineconfig.Input {
	t.Helper()

	in := input(t, "v1.14", asWorker)
	config := clusterConfig(&in)
	config.Spec.Registries = []bootstrapv1.Registry{{Host: "r.example.com", Username: "puller", AuthSecretRef: ref("registry")}}
	in.Patches = append(in.Patches, patch(t, tunnel))
	resolvePassword(t, &in, "password")
	refer(&in, wireguardKey)

	return in
}

func resolvePassword(t *testing.T, in *machineconfig.Input, password string) {
	t.Helper()

	resolveFrom(t, in, map[string]machineconfig.Object{
		"registry": machineconfig.SecretObject(&corev1.Secret{Data: map[string][]byte{"password": []byte(password)}}),
	})
}

func refer(in *machineconfig.Input, key string) {
	in.References = machineconfig.NewReferences(map[machineconfig.ObjectKey]machineconfig.Object{
		{Kind: machineconfig.KindSecret, Name: "wg"}: machineconfig.SecretObject(&corev1.Secret{
			Data: map[string][]byte{"private": []byte(key), "other": []byte(key)},
		}),
	})
}

// MachinePool Secrets store the fingerprint of their inputs for years. A new encoding would rewrite all of them. If a
// new input fails this test, keep the old encoding for inputs that do not use it.
func TestRenderInputFingerprintIsStableAcrossReleases(t *testing.T) {
	t.Parallel()

	const want = "bb50cbdc58b072879bf49e569ba35b6d0e5ed482ac3530c63a5320c713d26e45"

	got, err := machineconfig.Fingerprint(fingerprinted(t))
	check.NoError(t, err)
	check.Equal(t, want, got)
}

// The fingerprint shows whether a config must be rendered again. It changes with everything that the config depends on,
// and with nothing else, such as the UIDs that a move changes. fingerprinted is a worker of cluster c1 with a registry
// password and a patch that refers to a Secret.
func TestFingerprintChangesOnlyWithRenderInputs(t *testing.T) {
	t.Parallel()

	before, err := machineconfig.Fingerprint(fingerprinted(t))
	check.NoError(t, err)

	contract, err := version.ParseContract("v1.13")
	check.NoError(t, err)

	tests := map[string]struct {
		change func(*machineconfig.Input)
		same   bool
	}{
		"identity of the objects": {change: func(in *machineconfig.Input) {
			in.Cluster.UID = "another"
			in.Cluster.ResourceVersion = "9"
			in.Cluster.Generation = 9
			in.TalosConfig.UID = "another"
			in.ClusterConfig.UID = "another"
			in.ClusterConfig.Generation = 9
		}, same: true},
		"labels and annotations": {change: func(in *machineconfig.Input) {
			in.ClusterConfig.Labels = map[string]string{"moved": "true"}
			in.TalosConfig.Annotations = map[string]string{"moved": "true"}
		}, same: true},
		"patch of another cluster": {change: func(in *machineconfig.Input) {
			in.Patches = append(in.Patches, patch(t, "{metadata: {name: other}, spec: {clusterName: c9, layer: Cluster, deletions: [{kind: Config, path: /machine/sysctls}]}}"))
		}, same: true},
		"contract":           {change: func(in *machineconfig.Input) { in.Contract = contract }, same: false},
		"endpoint":           {change: func(in *machineconfig.Input) { in.Cluster.Spec.ControlPlaneEndpoint.Port++ }, same: false},
		"networks":           {change: func(in *machineconfig.Input) { in.Cluster.Spec.ClusterNetwork.ServiceDomain = "example.com" }, same: false},
		"Kubernetes version": {change: func(in *machineconfig.Input) { in.Machine.KubernetesVersion = "v1.36.9" }, same: false},
		"label of a machine": {change: func(in *machineconfig.Input) { in.Machine.Labels = map[string]string{"pool": "gpu"} }, same: false},
		"taint": {change: func(in *machineconfig.Input) {
			in.Machine.Taints = []clusterv1.MachineTaint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
		}, same: false},
		"TalosConfig": {change: func(in *machineconfig.Input) {
			in.TalosConfig.Spec.Hostname.Source = bootstrapv1.HostnameSourceMachineName
		}, same: false},
		"TalosClusterConfig":         {change: func(in *machineconfig.Input) { in.ClusterConfig.Spec.CertSANs = []string{"a.example.com"} }, same: false},
		"password":                   {change: func(in *machineconfig.Input) { resolvePassword(t, in, "another") }, same: false},
		"key that a patch refers to": {change: func(in *machineconfig.Input) { refer(in, "another") }, same: false},
		"no patch":                   {change: func(in *machineconfig.Input) { in.Patches = nil }, same: false},
		"storage": {change: func(in *machineconfig.Input) {
			in.Storages = append(in.Storages, bootstrapv1.TalosStorage{
				ObjectMeta: metav1.ObjectMeta{Name: "s", Namespace: namespace},
				Spec: bootstrapv1.TalosStorageSpec{
					ClusterTargeting: bootstrapv1.ClusterTargeting{ClusterName: "c1"}, Preset: bootstrapv1.StoragePresetLonghornV1,
				},
			})
		}, same: false},
		"token of the bundle": {change: func(in *machineconfig.Input) {
			bundle := *in.Bundle
			info := *in.Bundle.TrustdInfo
			info.Token = "another"
			bundle.TrustdInfo = &info
			in.Bundle = &bundle
		}, same: false},
		// The fingerprint is keyed with the CA key, so that nobody can test guessed secret values against it.
		"key of the Talos CA": {change: func(in *machineconfig.Input) {
			bundle := *in.Bundle
			certs := *in.Bundle.Certs
			authority := *in.Bundle.Certs.OS
			authority.Key = []byte("another")
			certs.OS = &authority
			bundle.Certs = &certs
			in.Bundle = &bundle
		}, same: false},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := fingerprinted(t)
			test.change(&in)

			after, err := machineconfig.Fingerprint(in)
			check.NoError(t, err)

			check.EqualIn(t, "the fingerprint is the same", test.same, after == before)
		})
	}
}

// The fingerprint is keyed with the secrets bundle, so an input without one has no fingerprint.
func TestFingerprintFailsForAMissingPatchOrSecretsBundle(t *testing.T) {
	t.Parallel()

	in := fingerprinted(t)
	in.TalosConfig.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "none"}}

	if got, err := machineconfig.Fingerprint(in); got != "" || machineconfig.ReasonOf(err) != machineconfig.ReasonInvalidReference {
		t.Errorf("got %q, %v", got, err)
	}

	in = fingerprinted(t)
	in.Bundle = nil

	if got, err := machineconfig.Fingerprint(in); got != "" || err == nil {
		t.Errorf("got %q, %v", got, err)
	}
}
