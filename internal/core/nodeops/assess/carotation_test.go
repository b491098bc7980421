// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"encoding/base64"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

const onControlPlane, onWorker = true, false

const request = "rotate-once"

// nodeRunningBundle returns a node that runs the config of a bundle Secret.
func nodeRunningBundle(secret *corev1.Secret, controlPlane bool) *assess.Subject {
	bundle, rotation := nodeopstest.OpenBundle(secret)

	s := upToDate(bundle)
	s.Input.Rotation = rotation
	s.Input.Machine.ControlPlane = controlPlane
	bootWithDesiredConfig(s)

	return s
}

// Each of the three phases of a Talos CA rotation reaches a node in one operation that interrupts nothing. Even if a
// phase's config equals one that the node ran before (EarlierConfigs), it must not be treated as a revert.
func TestEachCAPhaseIsOneLightOperationThatIsNeverARevert(t *testing.T) {
	for _, controlPlane := range []bool{true, false} {
		secret := nodeopstest.NewBundleSecret()
		s := nodeRunningBundle(secret, controlPlane)

		var earlier [][]byte

		for phase := range 3 {
			secret = nodeopstest.NextCAPhase(secret, request)
			s.Input.Bundle, s.Input.Rotation = nodeopstest.OpenBundle(secret)

			got := assess.Assess(*s)
			if work := got.Work; work.Purpose != nodeops.PurposeRotateCA || !work.Light() || work.Reverts() {
				t.Fatalf("control plane %t, phase %d: work %+v, problem %v", controlPlane, phase+1, work, got.Problem)
			}

			earlier = append(earlier, s.Node.Active)
			s.EarlierConfigs = keeping(earlier...)
			s.Node.Active = got.Config // a return to a kept config would usually be a revert
			check.EqualIn(t, "in sync after one operation", true, assess.Assess(*s).InSync)
		}
	}
}

// A node must first trust a new Talos CA before it issues certificates from it. If the secrets bundle is two phases
// ahead of the node, the config is reported as not applicable, and no work starts.
func TestIssuingCAIsNotReplacedWithoutThePhaseBefore(t *testing.T) {
	secret := nodeopstest.NewBundleSecret()
	s := nodeRunningBundle(secret, onControlPlane)
	s.Input.Bundle, s.Input.Rotation = nodeopstest.OpenBundle(nodeopstest.NextCAPhase(nodeopstest.NextCAPhase(secret, request), request)) // two phases ahead

	if got := assess.Assess(*s); got.Work.Pending() || got.Problem.Reason != controlplanev1.ConfigNotApplicableReason {
		t.Errorf("work %q, problem %v", got.Work.Summary, got.Problem)
	}
}

func withDebug(config []byte) []byte {
	return bytes.Replace(config, []byte("debug: false"), []byte("debug: true"), 1)
}

func TestPendingConfigChangeIsAnOperationOfItsOwnBeforeACAPhase(t *testing.T) {
	secret := nodeopstest.NewBundleSecret()
	s := nodeRunningBundle(secret, onWorker)
	s.Node.Active = withDebug(s.Node.Active) // the other change is to remove this
	s.Input.Bundle, s.Input.Rotation = nodeopstest.OpenBundle(nodeopstest.NextCAPhase(secret, request))

	first := assess.Assess(*s)
	if first.Work.Purpose == nodeops.PurposeRotateCA || first.Work.Summary != "apply config changes at Config:/debug" {
		t.Fatalf("first work: %q", first.Work.Summary)
	}

	s.Node.Active = first.Config
	check.EqualIn(t, "the second work", nodeops.PurposeRotateCA, assess.Assess(*s).Work.Purpose)
}

// The node's last good config predates the current phase of a CA rotation. A take-back must restore only the other
// setting (debug), and keep the new CA key.
func TestTakingAChangeBackKeepsTheCurrentCAs(t *testing.T) {
	accepting := nodeopstest.NextCAPhase(nodeopstest.NewBundleSecret(), request)
	lastGood := withDebug(nodeRunningBundle(accepting, onControlPlane).Node.Active)

	s := nodeRunningBundle(nodeopstest.NextCAPhase(accepting, request), onControlPlane)
	s.History.Trial = nodeops.Trial{Rollout: "r", Goal: assess.Assess(*s).Goals[nodeops.KindConfig], LastGoodConfig: nodeops.Hash(lastGood)}
	s.EarlierConfigs = keeping(lastGood)
	s.TakeBack = true

	got := assess.Assess(*s)
	newKey := base64.StdEncoding.EncodeToString(s.Input.Bundle.Certs.OS.Key)

	check.Equal(t, "take back the config changes at Config:/debug", got.Work.Summary)
	check.Contains(t, string(got.Config), newKey)
}

// kubernetesPhases returns a bundle Secret before a rotation of the Kubernetes CA, and in each of its phases.
func kubernetesPhases() []*corev1.Secret {
	next := func(secret *corev1.Secret) *corev1.Secret {
		return must(secrets.AdvanceRotation(secret, secrets.Requesting(secrets.KubernetesCA, request), clock.RealClock{}))
	}

	first := nodeopstest.NewBundleSecret()
	accept := next(first)
	issue := next(accept)

	return []*corev1.Secret{first, accept, issue, next(next(issue))}
}

// A Kubernetes CA rotation has three phases: accept the new CA, issue from it, and drop the old one. Each reaches a
// node in one operation with a restart, none can be skipped, and a take-back keeps the current CAs. between(a, b) is a
// node that runs phase a while phase b is desired.
func TestKubernetesCAPhasesAreSingleRestartsThatCannotBeSkippedOrTakenBack(t *testing.T) {
	const initial, accept, issue, drop = 0, 1, 2, 3

	phases := kubernetesPhases()

	for _, talos := range []string{"v1.13.9", "v1.14.1"} {
		for _, controlPlane := range []bool{true, false} {
			between := func(running, desired int) *assess.Subject {
				s := nodeRunningBundle(phases[running], controlPlane)
				s.Node.Version = talos
				s.Input.ClusterConfig.Spec.Talos.Version = talos
				s.Input.Contract = must(version.ParseTalos(talos)).Contract()
				s.Node.Active = must(machineconfig.Render(s.Input)).Bytes
				s.Input.Bundle, s.Input.Rotation = nodeopstest.OpenBundle(phases[desired])

				return s
			}

			// A worker trusts the same CAs in accept and issue. Only one that joins in issue has its config.
			next := map[int]int{initial: accept, accept: issue, issue: drop}
			if !controlPlane {
				next[accept] = drop
			}

			check.EqualIn(t, talos+": only a worker needs no change from accept to issue", !controlPlane, assess.Assess(*between(accept, issue)).InSync)

			for running, phase := range next {
				got := assess.Assess(*between(running, phase))
				complete := bytes.Equal(got.Config, between(phase, phase).Node.Active)

				if work := got.Work; !work.RotatesKubernetesCA() || work.Impact != nodeops.ImpactRestart || work.SyncsManifests() || !complete {
					t.Errorf("%s, control plane %t, phase %d: work %+v, problem %v", talos, controlPlane, phase, work, got.Problem)
				}
			}

			check.EqualIn(t, talos+": skipping phases", controlplanev1.ConfigNotApplicableReason, assess.Assess(*between(initial, drop)).Problem.Reason)

			s := between(drop, drop)
			lastGood := withDebug(between(accept, accept).Node.Active) // a take-back to an earlier phase keeps the current CAs
			s.History.Trial = nodeops.Trial{Rollout: "r", Goal: assess.Assess(*s).Goals[nodeops.KindConfig], LastGoodConfig: nodeops.Hash(lastGood)}
			s.EarlierConfigs = keeping(lastGood)
			s.TakeBack = true

			if got := assess.Assess(*s); got.Work.Summary != "take back the config changes at Config:/debug" || got.Irreversible != "" {
				t.Errorf("%s, control plane %t: work %q, irreversible %q", talos, controlPlane, got.Work.Summary, got.Irreversible)
			}
		}
	}
}
