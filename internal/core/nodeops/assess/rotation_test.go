// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// onTalos114 calls test with a control-plane node and a worker, for the v1alpha1 config and for the documents.
func onTalos114(t *testing.T, test func(*WithT, *assess.Subject, *corev1.Secret)) {
	t.Helper()

	for _, contract := range []string{"v1.13", "v1.14"} {
		for role, controlPlane := range map[string]bool{"control plane": true, "worker": false} {
			t.Run(contract+" "+role, func(t *testing.T) {
				secret := nodeopstest.NewBundleSecret()
				s := nodeRunningBundle(secret, controlPlane)
				s.Input.Contract = must(version.ParseContract(contract))
				s.Input.Cluster = s.Input.Cluster.DeepCopy()
				s.Input.ClusterConfig.Spec.Talos.Version = "v1.14.7"
				s.Node.Version = "v1.14.7"
				bootWithDesiredConfig(s)

				test(NewWithT(t), s, secret)
			})
		}
	}
}

// applyPhase gives the node its work, which must be a single operation of a rotation, if any.
func applyPhase(g *WithT, s *assess.Subject) {
	got := assess.Assess(*s)
	g.Expect(got.Problem).To(BeZero())

	if !got.InSync {
		g.Expect(got.Work.Purpose).To(Equal(nodeops.PurposeRotate), got.Work.Summary)
		s.Node.Active, s.Node.Persistent = got.Config, got.Config
		g.Expect(assess.Assess(*s).InSync).To(BeTrue())
	}
}

func TestEachPhaseOfAllKeysIsOneOperation(t *testing.T) {
	onTalos114(t, func(g *WithT, s *assess.Subject, secret *corev1.Secret) {
		oldKey := secrets.EncryptionKey.In(s.Input.Bundle).Key
		step := secrets.Step{Requests: map[secrets.Subject]string{}}

		for _, subject := range secrets.Keys() {
			step.Requests[subject] = "1"
		}

		for _, overlaps := range []bool{true, true, false, false} {
			secret = must(secrets.AdvanceRotation(secret, step, clock.RealClock{}))
			s.Input.Bundle, s.Input.Rotation = nodeopstest.OpenBundle(secret)

			applyPhase(g, s)

			hasOldKey := bytes.Contains(s.Node.Active, oldKey)
			g.Expect(hasOldKey).To(Equal(overlaps && s.Input.Machine.ControlPlane))
		}
	})
}

func TestEachPhaseOfAMoveIsOneOperation(t *testing.T) {
	onTalos114(t, func(g *WithT, s *assess.Subject, _ *corev1.Secret) {
		const moved = "https://api.example.com:6443"

		cluster := s.Input.Cluster
		record := apiendpoint.Record{InUse: apiendpoint.URL(cluster.Spec.ControlPlaneEndpoint)}
		cluster.Spec.ControlPlaneEndpoint = apiendpoint.Parse(moved)
		g.Expect(assess.Assess(*s).Problem.Message).To(ContainSubstring("only in a move"))

		record.Store(cluster)
		g.Expect(assess.Assess(*s).InSync).To(BeTrue())

		for range 4 {
			record = record.Next(moved, nodeopstest.Now)
			record.Store(cluster)

			applyPhase(g, s)
			g.Expect(assess.Assess(*s).Endpoint).To(Equal(record.InUse))
		}

		g.Expect(record.InUse).To(Equal(moved))
	})
}
