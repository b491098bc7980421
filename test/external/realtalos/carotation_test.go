// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"fmt"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// rotateCA rotates the Talos CA. The step replacement then shows that a new Machine joins.
func (r *run) rotateCA() {
	old, err := stage.Talosconfig(r.Ctx, r.Client, r.Key(cluster))
	r.Expect(err).NotTo(HaveOccurred())

	request := fmt.Sprint(time.Now().Unix())
	tcp := &controlplanev1.TalosControlPlane{}
	r.Patch(tcp, controlPlane, func() { tcp.Spec.Rotate.TalosCA = request })

	r.Eventually(func() (string, error) {
		bundle := &corev1.Secret{}
		err := r.Client.Get(r.Ctx, r.Key(secrets.BundleName(cluster)), bundle)

		return bundle.Annotations[controlplanev1.RotatedTalosCAAnnotation], err
	}).Should(Equal(request))
	r.settle()

	current, err := stage.Talosconfig(r.Ctx, r.Client, r.Key(cluster))
	r.Expect(err).NotTo(HaveOccurred())

	// The old client trusts the nodes, so that only they can reject the call.
	old.Contexts[cluster].CA = current.Contexts[cluster].CA

	for _, host := range r.Hosts() {
		if host.Status.Phase == infrastructurev1.HostProvisioned {
			r.Expect(stage.CallTalos(r.Ctx, current, host.Spec.Address)).To(Succeed(), host.Name)
			r.Expect(stage.CallTalos(r.Ctx, old, host.Spec.Address)).NotTo(Succeed(), host.Name)
		}
	}
}
