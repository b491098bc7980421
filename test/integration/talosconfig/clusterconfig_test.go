// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

const moveLabel = "clusterctl.cluster.x-k8s.io/move"

// reports waits until a TalosClusterConfig has the condition for its current generation.
func (w *world) reports(name, conditionType, status, reason string, message ...types.GomegaMatcher) {
	w.t.Helper()
	w.Eventually(read[bootstrapv1.TalosClusterConfig](w, name)).Should(haveCurrentCondition(conditionType, status, reason, message))
}

// A TalosClusterConfig reports problems with its registries and its secrets bundle without needing a Machine, and never
// quotes a secret. Each w.reports waits for a condition of the object "c": its type, status, reason and message.
func TestClusterConfigReportsErrorsBeforeAnyMachineExists(t *testing.T) {
	w := newWorld(t)
	w.cluster()
	w.create(registryYAML)
	w.reports("c", "RegistriesResolved", "False", "Invalid",
		ContainSubstring(`spec.registries[registry.example.com]: authSecretRef: secret "registry" does not exist in the namespace`))
	w.reports("c", "Ready", "False", "NotReady", ContainSubstring(`"registry"`))
	w.reports("c", "SecretsBundleAvailable", "False", "NotCreated", ContainSubstring("c-talos"))

	w.secret("registry", map[string]string{"password": registryPassword, "auth": "also"})
	w.reports("c", "RegistriesResolved", "False", "Invalid", ContainSubstring("exactly one is allowed"), Not(ContainSubstring(registryPassword)))

	changeRegistry(map[string]string{"password": registryPassword})(w)
	w.reports("c", "RegistriesResolved", "True", "Resolved")
	w.reports("c", "Ready", "True", "Ready")

	// The referenced Secret "registry" gets the label that makes clusterctl move include it.
	w.Eventually(read[corev1.Secret](w, "registry")).Should(HaveField("Labels", HaveKey(moveLabel)))

	config := &bootstrapv1.TalosClusterConfig{}
	w.change(config, "c", func() { config.Spec.Registries[0].Host = "docker.io" })
	w.reports("c", "RegistriesResolved", "True", "Resolved", ContainSubstring("registry-1.docker.io"))

	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.reports("c", "SecretsBundleAvailable", "True", "Available")

	// The user's secrets bundle is copied once. Afterwards the source may be deleted, but must not differ from the copy.
	w.change(config, "c", func() { config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: "mine"} })
	w.reports("c", "Ready", "True", "Ready")
	w.secret("mine", map[string]string{"bundle": "nonsense"})
	w.reports("c", "SecretsBundleAvailable", "False", "Invalid", ContainSubstring("mine"), Not(ContainSubstring("nonsense")))
	w.reports("c", "Ready", "False", "NotReady")

	other := w.otherBundle()

	secret := &corev1.Secret{}
	w.change(secret, "mine", func() { secret.Data["bundle"] = []byte(encode(w, other)) })
	w.reports("c", "SecretsBundleAvailable", "False", "Mismatch", ContainSubstring("c-talos"))
}

// Each TalosClusterConfig that targets the Cluster reports the conflict until only one remains. Resolving it must cost
// a single status write. w.rests waits until the manager is idle, and returns a function that lists its later requests.
func TestMultipleClusterConfigsForOneClusterAreAnError(t *testing.T) {
	w := newClusterWithoutBundle(t)
	w.reports("c", "Ready", "True", "Ready")

	second := &bootstrapv1.TalosClusterConfig{Spec: bootstrapv1.TalosClusterConfigSpec{ClusterTargeting: bootstrapv1.ClusterTargeting{
		ClusterSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"site": "lab"}},
	}}}
	w.named(second, "second")
	w.Expect(admin.Create(context.Background(), second)).To(Succeed())

	for _, name := range []string{"c", "second"} {
		w.reports(name, "Ready", "False", "AmbiguousTalosClusterConfig", ContainSubstring("Cluster c: 2 TalosClusterConfigs target the cluster: c, second"))
	}

	since := w.rests()
	w.change(second, "second", func() { metav1.SetMetaDataAnnotation(&second.ObjectMeta, "test.example.com/again", "1") })
	w.delete(second, "second")
	w.reports("c", "Ready", "True", "Ready")
	// Poll, because the request log records the status patch only when its response arrives, which can be after the new
	// status is visible.
	w.Eventually(since).Should(ConsistOf("PATCH talosclusterconfigs/c/status"))
}
