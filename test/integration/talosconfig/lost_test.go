// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// A lost secrets bundle is not regenerated while any machine uses its secrets, regardless of the Cluster's status.
//
// contract: the CAs of an initialized cluster are never regenerated; the condition reports what is missing.
func TestLostBundleIsNeverRegenerated(t *testing.T) {
	t.Parallel()

	tests := map[string]func(*world){
		"before the control plane responds": func(*world) {},
		"after a move, which drops the status": func(w *world) {
			owner := &clusterv1.Cluster{}
			w.changeStatus(owner, "c", func() { owner.Status.Initialization.ControlPlaneInitialized = new(true) })
			w.changeStatus(owner, "c", func() { owner.Status = clusterv1.ClusterStatus{} })
		},
	}

	for name, prepare := range tests {
		t.Run(name, func(t *testing.T) {
			w := newCluster(t)
			w.machine("w-1", worker, "")
			first := w.ready("w-1")

			w.handedOver("w-1")
			w.expectSecretsMatchBundle()

			prepare(w)
			w.delete(&corev1.Secret{}, "c-talos")

			// The loss is reported before the next machine needs the bundle.
			w.awaitEvent("ClusterSecretsFault", "secret c-talos does not exist", "restore the Secret from a backup")
			w.none("c-talos")

			w.machine("w-2", worker, "")
			w.condition("w-2", bundleOK, "Missing", contains("secret c-talos does not exist", "Machine w-1", "restore the Secret from a backup")...)

			w.reports("c", "SecretsBundleAvailable", "False", "Missing", ContainSubstring("Machine w-1 of Cluster c already has bootstrap data"))
			w.reports("c", "Ready", "False", "NotReady", ContainSubstring("restore the Secret from a backup"))

			// Delete the data Secret of w-1 too. It must not be rendered again from a new bundle, but wait until the old one is restored.
			w.delete(&corev1.Secret{}, "w-1")
			w.condition("w-1", bundleOK, "Missing", contains("Machine w-1")...)

			w.bundle()
			w.ready("w-2")
			w.Expect(w.ready("w-1").Data).To(Equal(first.Data))
			w.expectSecretsMatchBundle()
		})
	}
}
