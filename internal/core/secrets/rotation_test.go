// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"encoding/json"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	utilclock "k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func rotated(secret *corev1.Secret, step secrets.Step, steps int) *corev1.Secret {
	for range steps {
		secret = nodeopstest.Must(secrets.AdvanceRotation(secret, step, utilclock.RealClock{}))
	}

	return secret
}

func TestRotationReplacesOnlyItsSubjectAndToleratesTheOldBundle(t *testing.T) {
	secret := nodeopstest.NewBundleSecret()
	old, _ := nodeopstest.OpenBundle(secret)

	for _, subject := range secrets.Keys() {
		t.Run(subject.String(), func(t *testing.T) {
			g := NewWithT(t)
			accepting, _ := nodeopstest.OpenBundle(rotated(secret, secrets.Requesting(subject, "1"), 1))
			g.Expect(secrets.CheckSameBundle(accepting, "old", old)).To(Succeed(), "the first phase still uses the old value")

			bundle, state := nodeopstest.OpenBundle(rotated(secret, secrets.Requesting(subject, "1"), 4))
			g.Expect(state.Running() || len(state.Others) > 0).To(BeFalse())
			g.Expect(state.RequestFor(subject)).To(Equal("1"))

			for _, other := range secrets.All() {
				g.Expect(string(other.In(bundle).Key) != string(other.In(old).Key)).To(Equal(other == subject), other.String())
			}

			g.Expect(state.CheckSameBundle(bundle, "old", old)).To(Succeed())
		})
	}
}

func TestRestoreAcceptsEveryFormerEncryptionKeyUntilItsDataIsRewritten(t *testing.T) {
	g := NewWithT(t)
	keysIn := func(secret *corev1.Secret) int {
		return len(nodeopstest.Must(secrets.RotationOf(secret)).DecryptionKeys())
	}

	secret := nodeopstest.NewBundleSecret()
	g.Expect(secrets.MarkRestored(secret, true)).To(Succeed())
	g.Expect(secret.Data).NotTo(HaveKey(secrets.RotationKey))

	secret = rotated(secret, secrets.Requesting(secrets.EncryptionKey, "1"), 8)
	g.Expect(secrets.MarkRestored(secret, false)).To(Succeed())
	g.Expect(keysIn(secret)).To(BeZero())
	g.Expect(secrets.MarkRestored(secret, true)).To(Succeed())
	g.Expect(keysIn(secret)).To(Equal(2))

	secret = rotated(secret, secrets.Requesting(secrets.RestoredData, ""), 1)
	g.Expect(keysIn(secret)).To(Equal(2))
	g.Expect(keysIn(rotated(secret, secrets.Step{}, 1))).To(BeZero())
}

// Former members have the CAs of the interrupted rotation.
func TestRestoreEndsTheOverlapOfEtcdCAs(t *testing.T) {
	g := NewWithT(t)
	secret := rotated(nodeopstest.NewBundleSecret(), secrets.Requesting(secrets.EtcdCA, "1"), 1)
	g.Expect(secrets.MarkRestored(secret, true)).To(Succeed())

	for range 3 {
		g.Expect(nodeopstest.Must(secrets.RotationOf(secret)).AcceptedFor(secrets.EtcdCA)).To(BeEmpty())
		secret = rotated(secret, secrets.Step{}, 1)
	}
}

// The record is as 9a1edbb7 wrote it.
func TestRotationThatAnEarlierReleaseBeganFinishes(t *testing.T) {
	for subject, fields := range map[secrets.Subject]string{
		secrets.TalosCA: `"request":"1"`, secrets.KubernetesCA: `"ca":"Kubernetes","request":"","kubernetesRequest":"1"`,
	} {
		g := NewWithT(t)
		next := nodeopstest.Must(secrets.RotationOf(rotated(nodeopstest.NewBundleSecret(), secrets.Requesting(subject, "1"), 1)))

		secret := nodeopstest.NewBundleSecret()
		secret.Data[secrets.RotationKey] = fmt.Appendf(nil, `{%s,"phase":"Accept","new":%q,"accepted":%s,"newKey":%s}`,
			fields, next.New, nodeopstest.Must(json.Marshal(next.Accepted)), nodeopstest.Must(json.Marshal(next.NewKey)))
		g.Expect(nodeopstest.Must(secrets.RotationOf(secret)).Phase).To(Equal(phases.Accept))

		for nodeopstest.Must(secrets.RotationOf(secret)).Running() {
			secret = rotated(secret, secrets.Step{}, 1)
		}

		bundle, _ := nodeopstest.OpenBundle(secret)
		g.Expect(subject.In(bundle).Crt).To(Equal(next.Accepted))
		g.Expect(secret.Annotations).To(ConsistOf("1"))
	}
}
