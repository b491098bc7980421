// SPDX-License-Identifier: Apache-2.0

package rotation_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

const restartTimeout = 5 * time.Minute

// fixture is a fleet whose nodes all have one phase of a CA rotation.
type fixture struct {
	*nodeopstest.Fleet
	rotation.Rotation

	pods  rotation.Pods
	trust map[string]rotation.Trust
}

// newRotation returns a requested rotation of the Talos CA, in which every node has the same trust.
func newRotation(trust rotation.Trust) *fixture {
	r := &fixture{Fleet: nodeopstest.NewFleet(), trust: map[string]rotation.Trust{}}
	r.Rotation = rotation.Rotation{Subjects: []secrets.Subject{secrets.TalosCA}, Trust: func() map[string]rotation.Trust { return r.trust }}
	r.Each("", func(m *nodeops.Machine) {
		m.Assessment.InSync = true
		r.trust[m.Name] = trust
	})

	return r
}

func kubernetesRotation(phase phases.Phase) *fixture {
	k := newRotation(rotation.Trust{Accepted: []string{"new"}})
	k.Subjects = []secrets.Subject{secrets.KubernetesCA}
	k.Pods = func() rotation.Pods { return k.pods }
	k.State = secrets.Rotation{Subject: secrets.KubernetesCA, Progress: phases.Progress{Phase: phase}, New: "new", Replaced: []string{"old"}}
	k.State.Done = []phases.Task{rotation.RevokeLeftovers}

	return k
}

func (k *fixture) decide() rotation.Decision {
	return rotation.Decide(&k.Input, &k.Rotation)
}

// Each case adds one obstacle to a Kubernetes CA rotation that could otherwise advance from the given phase. The
// rotation must then wait, with a message that contains the case's key.
func TestKubernetesCARotationNamesWhatHoldsIt(t *testing.T) {
	for message, test := range map[string]struct {
		phase  phases.Phase // empty before the first
		change func(*fixture)
	}{
		"Ichor runs in this cluster":  {change: func(k *fixture) { k.SelfHosted = true }},
		"rotate-server-certificates":  {change: func(k *fixture) { k.trust["cp1"] = rotation.Trust{SignedKubelet: true} }},
		"kubeconfig Secret":           {phase: phases.Accept, change: func(k *fixture) { k.KubeconfigDue = true }},
		"to publish the new CA":       {phase: phases.Issue, change: func(k *fixture) { k.pods.Published = []string{"old"} }},
		"API server: no response":     {phase: phases.Issue, change: func(k *fixture) { k.pods.Unreadable = "no response" }},
		"operations on cp1":           {phase: phases.Issue, change: func(k *fixture) { k.Get("cp1").Leased = true }},
		"b1: its node is unavailable": {phase: phases.Drop, change: func(k *fixture) { k.Get("b1").Unavailable = true }},
		"cluster's API server":        {phase: phases.Drop, change: func(k *fixture) { k.Disconnected = true }},
		"spec.acceptedCAsSecretRef":   {phase: phases.Drop, change: func(k *fixture) { k.trust["cp1"] = rotation.Trust{Accepted: []string{"old"}} }},
	} {
		t.Run(message, func(t *testing.T) {
			k := kubernetesRotation(test.phase)
			check.EqualIn(t, "it advances without the obstacle: "+message, true, k.decide().Advance)

			test.change(k)

			if got := k.decide(); got.Advance || !strings.Contains(got.Message, message) {
				t.Errorf("got %+v, want %q", got, message)
			}
		})
	}
}

// Once the API servers use the new Kubernetes CA, Ichor restarts the workloads in kube-system. Those on the host
// network go first, because the others may depend on them. A rollout that never completes delays the rotation only
// until restartTimeout.
func TestSystemPodsRestartHostNetworkFirstAndABrokenOneOnlyDelays(t *testing.T) {
	k := kubernetesRotation(phases.Issue)
	k.State.Switched = k.Now // all API servers have just switched to the new CA
	k.pods.System = []rotation.SystemWorkload{
		{Workload: nodeops.Workload{Name: "coredns"}, Complete: true, Restarted: k.Now.Add(-time.Hour)},
		{Workload: nodeops.Workload{Name: "kube-proxy"}, Complete: true, HostNetwork: true},
	}
	dns, proxy := &k.pods.System[0], &k.pods.System[1]

	k.Get("b1").Unavailable = true
	check.EqualIn(t, "the host network goes first, even with a node down", []nodeops.Workload{proxy.Workload}, k.decide().Restart)

	k.Get("b1").Unavailable = false
	proxy.Restarted = k.Now
	proxy.Complete = false
	check.EqualIn(t, "no restart while kube-proxy rolls out", 0, len(k.decide().Restart))

	proxy.Complete = true
	check.EqualIn(t, "the others follow", []nodeops.Workload{dns.Workload}, k.decide().Restart)

	dns.Restarted = k.Now
	dns.Complete = false
	check.EqualIn(t, "no advance while CoreDNS rolls out", false, k.decide().Advance)

	k.Now = k.Now.Add(restartTimeout)
	check.EqualIn(t, "it advances although CoreDNS never completes", true, k.decide().Advance)
}

// due names the subjects of each rotation that could run next, in order.
func due(state secrets.Rotation, tcp *controlplanev1.TalosControlPlane) string {
	return fmt.Sprint(rotation.Candidates(&nodeopstest.NewFleet().Input, &rotation.Rotation{State: state}, tcp))
}

// The spec requests a rotation of both CAs, but only one may run at a time. In the stored state, Request and
// KubernetesRequest are the values that have already been served.
func TestRequestsForBothCAsAreServedOneAfterTheOther(t *testing.T) {
	both := &controlplanev1.TalosControlPlane{}
	check.EqualIn(t, "none is requested", "[]", due(secrets.Rotation{}, both))

	both.Spec.Rotate = controlplanev1.RotateSpec{TalosCA: "t", KubernetesCA: "k"}
	running := secrets.Rotation{Subject: secrets.KubernetesCA, Progress: phases.Progress{Phase: phases.Drop}}

	check.EqualIn(t, "the Talos CA goes first", "[[Talos CA] [Kubernetes CA]]", due(secrets.Rotation{}, both))
	check.EqualIn(t, "the Kubernetes CA follows once that is done", "[[Kubernetes CA]]", due(secrets.Rotation{Request: "t"}, both))
	check.EqualIn(t, "a running rotation finishes first", "[[Kubernetes CA]]", due(running, both))
	check.EqualIn(t, "none is next once both are served", "[]", due(secrets.Rotation{Request: "t", KubernetesRequest: "k"}, both))
}

func TestStoredAnnotationRequestsOneRotationLikeItsField(t *testing.T) {
	served := secrets.Rotation{Request: "t", KubernetesRequest: "k"}
	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Annotations = map[string]string{controlplanev1.RotateTalosCAAnnotation: "t", controlplanev1.RotateKubernetesCAAnnotation: "k"}

	check.EqualIn(t, "a pending request is kept", "[[Kubernetes CA]]", due(secrets.Rotation{Request: "t"}, tcp))
	check.EqualIn(t, "a served one is not repeated", "[]", due(served, tcp))

	tcp.Annotations = nil
	tcp.Spec.Rotate = controlplanev1.RotateSpec{TalosCA: "t", KubernetesCA: "k"}
	check.EqualIn(t, "nor once its value has moved to the field", "[]", due(served, tcp))
}

// A Kubernetes CA rotation restarts the workloads in kube-system. If the request to restart one keeps failing, it is
// retried until restartTimeout, and the rotation then advances without it.
func TestRejectedRestartOnlyDelaysTheRotation(t *testing.T) {
	dns := nodeops.Workload{Name: "coredns"}
	rejected := nodeops.Workload{Name: "agent"}

	k := kubernetesRotation(phases.Issue)
	k.State.Switched = k.Now.Add(-24 * time.Hour)
	k.pods.System = []rotation.SystemWorkload{{Workload: dns, Complete: true}, {Workload: rejected, Complete: true, HostNetwork: true}}
	check.EqualIn(t, "however late, every restart is attempted", []nodeops.Workload{rejected, dns}, k.decide().Restart)

	k.pods.System[0].Restarted = k.Now
	k.pods.FailingSince = map[nodeops.Workload]time.Time{rejected: k.Now}
	check.EqualIn(t, "a failed request is retried", []nodeops.Workload{rejected}, k.decide().Restart)

	k.Now = k.Now.Add(restartTimeout)
	check.EqualIn(t, "the rotation advances in the end", true, k.decide().Advance)
}
