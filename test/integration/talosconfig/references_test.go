// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// tunnelYAML is a patch whose document has its private key in a Secret.
const tunnelYAML = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: tunnel}
spec:
  layer: Cluster
  clusterSelector: {matchLabels: {site: lab}}
  documents:
  - kind: WireguardConfig
    wireguardConfig: {name: wg0, privateKeySecretRef: {name: wireguard, key: private}, listenPort: 51820}
`

const wireguardKey = "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk="

// The TalosConfig reports waiting first for the referenced Secret, and then for the key in it.
func TestMachineWaitsForASecretReferencedByAPatch(t *testing.T) {
	w := newCluster(t)
	w.create(tunnelYAML)
	w.machine("w-1", worker, "")

	const at = "Cluster layer: TalosConfigPatch tunnel spec.documents[0]: WireguardConfig: /privateKeySecretRef: "

	w.condition("w-1", rendered, "InvalidReference", Equal(at+`secret "wireguard" does not exist in the namespace: create it`))

	w.secret("wireguard", map[string]string{"public": wireguardKey})
	w.condition("w-1", rendered, "InvalidReference", Equal(at+`secret "wireguard" has no key "private": add it`))

	secret := &corev1.Secret{}
	w.change(secret, "wireguard", func() { secret.Data["private"] = []byte("none-of-the-keys-of-wireguard") })
	w.condition("w-1", rendered, "ValidationFailed", And(ContainSubstring("WireguardConfig/wg0"), Not(ContainSubstring("none-of-the-keys"))))

	w.change(secret, "wireguard", func() { secret.Data["private"] = []byte(wireguardKey + "\n") })
	w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring("privateKey: " + wireguardKey + "\n"))
	w.Expect(w.config("w-1").Status.Inputs).To(ContainElement(bootstrapv1.RenderedInput{Kind: "Secret", Name: "wireguard", Layer: "Cluster"}))

	// Wait for the result of everything that follows the render, because a busy manager can be silent for longer than
	// rests waits and still have work left.
	w.handedOver("w-1")
	w.Eventually(read[corev1.Secret](w, "c-talosconfig")).ShouldNot(BeNil())
	w.Eventually(read[corev1.Secret](w, "wireguard")).Should(HaveField("Labels", HaveKey(moveLabel)))
	w.reports("c", bundleOK, "True", "Available")
	w.reports("c", "Ready", "True", "Ready")
	w.counts("tunnel", 1, 0)
	w.patchReports("tunnel", "Effective", "True", "Effective")
	w.patchReports("tunnel", "Ready", "True", "Ready")
	w.patchReports("tunnel", "Movable", "True", "Movable")
	w.reconcileAgain("w-1")

	// Another reconcile neither reads nor rewrites the existing bootstrap data.
	since := w.rests()
	w.reconcileAgain("w-1")
	w.Expect(since()).To(BeEmpty())
}

func TestMachineWaitsForAConfigMapReferencedByAPatch(t *testing.T) {
	w := newCluster(t)
	w.create(strings.NewReplacer(
		"kind: WireguardConfig", "kind: EtcFileConfig",
		"wireguardConfig: {name: wg0, privateKeySecretRef: {name: wireguard, key: private}, listenPort: 51820}",
		"etcFileConfig: {name: nfsmount.conf, mode: 420, contentsFrom: {configMapKeyRef: {name: nfs, key: nfsmount.conf}}}",
	).Replace(tunnelYAML))
	w.machine("w-1", worker, "")

	w.condition("w-1", rendered, "InvalidReference", ContainSubstring(`/contentsFrom: ConfigMap "nfs" does not exist in the namespace: create it`))

	w.create("{apiVersion: v1, kind: ConfigMap, metadata: {name: nfs}, data: {nfsmount.conf: 'nfsvers=4.1'}}")
	w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring("nfsvers=4.1"))
	w.Expect(w.config("w-1").Status.Inputs).To(ContainElement(bootstrapv1.RenderedInput{Kind: "ConfigMap", Name: "nfs", Layer: "Cluster"}))
}
