// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/installation"
)

// RBAC cannot restrict the manager to certain Secrets, so a shipped admission policy does. The manager may delete only
// a Secret that a TalosConfig controls or a TalosHost owns, and its only allowed change is to add a host as an owner of
// a secrets bundle. That must hold in any namespace that clusterctl installs it into.
func TestInfrastructureManagerCanDeleteOnlyBootstrapDataAndTheCredentialsOfItsHosts(t *testing.T) {
	g := NewWithT(t)
	manager := installation.Infrastructure

	components, err := installation.Build(t.Context(), root, manager.Directory+"/default")
	g.Expect(err).NotTo(HaveOccurred())

	// clusterctl treats these kinds as namespaced, and sets its target namespace on them.
	infrastructure := &provider{components: components}
	for _, kind := range []string{"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"} {
		policy := infrastructure.one(t, kind)
		policy.SetNamespace("target")
		create(t, policy)
	}

	secretOf := func(name, group, kind string, controller *bool) *corev1.Secret {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default"}}
		if kind != "" {
			secret.OwnerReferences = []metav1.OwnerReference{{APIVersion: group + "/v1alpha1", Kind: kind, Name: "o", UID: "o", Controller: controller}}
		}

		create(t, secret)

		return secret
	}

	data := secretOf("data", bootstrap.group, "TalosConfig", new(true))
	ofHost := secretOf("gone-talos", "infrastructure.ichor.maesh.dev", "TalosHost", nil)
	bundle := secretOf("live-talos", "cluster.x-k8s.io", "Cluster", nil)
	others := []*corev1.Secret{
		secretOf("unowned", "", "", nil),
		secretOf("uncontrolled", bootstrap.group, "TalosConfig", nil),
		secretOf("other-kind", bootstrap.group, "TalosClusterConfig", new(true)),
		secretOf("other-provider", "bootstrap.cluster.x-k8s.io", "TalosConfig", new(true)),
		secretOf("kept-talos", "", "", nil),
		bundle,
	}
	patch := func(c client.Client, secret *corev1.Secret, change func(*corev1.Secret)) error {
		changed := secret.DeepCopy()
		change(changed)

		return c.Patch(t.Context(), changed, client.MergeFrom(secret))
	}
	addHost := func(s *corev1.Secret) {
		s.OwnerReferences = append(s.OwnerReferences, metav1.OwnerReference{APIVersion: "infrastructure.ichor.maesh.dev/v1alpha1", Kind: "TalosHost", Name: "h", UID: "h"})
	}
	deniedByPolicy := And(MatchError(apierrors.IsForbidden, "is forbidden"), MatchError(ContainSubstring("only the bootstrap data")))

	for _, namespace := range []string{manager.Namespace, "target"} {
		manager.Namespace = namespace

		// The group passes RBAC, so that only the policy decides.
		config, err := cluster.UserConfig(manager.User(), "system:masters")
		g.Expect(err).NotTo(HaveOccurred())

		c, err := client.New(config, client.Options{DryRun: new(true)})
		g.Expect(err).NotTo(HaveOccurred())

		// The policy takes effect with a delay.
		for _, secret := range others {
			g.Eventually(c.Delete, "1m", "100ms").WithArguments(t.Context(), secret).Should(deniedByPolicy, secret.Name)
		}

		g.Expect(c.Delete(t.Context(), data)).To(Succeed())
		g.Expect(c.Delete(t.Context(), ofHost)).To(Succeed())
		g.Expect(patch(c, bundle, addHost)).To(Succeed())

		// No other Secret may get a host as its owner, which would make it deletable.
		for _, secret := range others[:len(others)-1] {
			g.Expect(patch(c, secret, addHost)).To(MatchError(ContainSubstring("may change only")), secret.Name)
		}

		for _, change := range []func(*corev1.Secret){
			func(s *corev1.Secret) { s.Data = map[string][]byte{"bundle": []byte("other")} },
			func(s *corev1.Secret) { s.OwnerReferences = nil },
		} {
			g.Expect(patch(c, bundle, change)).To(MatchError(ContainSubstring("may change only")))
		}
	}

	// The policy does not restrict other users.
	g.Expect(admin.Delete(t.Context(), others[0])).To(Succeed())
}
