// SPDX-License-Identifier: Apache-2.0

package carotation_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

const restartTimeout = 5 * time.Minute

// rotation is a fleet whose nodes all have one phase of a CA rotation.
type rotation struct {
	*nodeopstest.Fleet
	carotation.Rotation

	pods  carotation.Pods
	trust map[string]carotation.Trust
}

// newRotation returns a requested rotation of the Talos CA, in which every node has the same trust.
func newRotation(trust carotation.Trust) *rotation {
	r := &rotation{Fleet: nodeopstest.NewFleet(), trust: map[string]carotation.Trust{}}
	r.Rotation = carotation.Rotation{Request: "1", Trust: func() map[string]carotation.Trust { return r.trust }}
	r.Each("", func(m *nodeops.Machine) {
		m.Assessment.InSync = true
		r.trust[m.Name] = trust
	})

	return r
}

func kubernetesRotation(phase secrets.CAPhase) *rotation {
	k := newRotation(carotation.Trust{Accepted: []string{"new"}})
	k.CA = secrets.KubernetesCA
	k.Pods = func() carotation.Pods { return k.pods }
	k.State = secrets.CARotation{CA: secrets.KubernetesCA, Phase: phase, New: "new", Replaced: []string{"old"}}

	return k
}

func (k *rotation) decide() carotation.Decision {
	return carotation.Decide(&k.Input, &k.Rotation)
}

// Each case adds one obstacle to a Kubernetes CA rotation that could otherwise advance from the given phase. The
// rotation must then wait, with a message that contains the case's key.
func TestKubernetesCARotationNamesWhatHoldsIt(t *testing.T) {
	for message, test := range map[string]struct {
		phase  secrets.CAPhase // empty before the first
		change func(*rotation)
	}{
		"Ichor runs in this cluster":  {change: func(k *rotation) { k.SelfHosted = true }},
		"rotate-server-certificates":  {change: func(k *rotation) { k.trust["cp1"] = carotation.Trust{SignedKubelet: true} }},
		"kubeconfig Secret":           {phase: secrets.CAAccept, change: func(k *rotation) { k.KubeconfigDue = true }},
		"to publish the new CA":       {phase: secrets.CAIssue, change: func(k *rotation) { k.pods.Published = []string{"old"} }},
		"API server: no response":     {phase: secrets.CAIssue, change: func(k *rotation) { k.pods.Unreadable = "no response" }},
		"operations on cp1":           {phase: secrets.CAIssue, change: func(k *rotation) { k.Get("cp1").Leased = true }},
		"b1: its node is unavailable": {phase: secrets.CADrop, change: func(k *rotation) { k.Get("b1").Unavailable = true }},
		"cluster's API server":        {phase: secrets.CADrop, change: func(k *rotation) { k.Disconnected = true }},
		"spec.acceptedCAsSecretRef":   {phase: secrets.CADrop, change: func(k *rotation) { k.trust["cp1"] = carotation.Trust{Accepted: []string{"old"}} }},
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
	k := kubernetesRotation(secrets.CAIssue)
	k.State.Switched = k.Now // all API servers have just switched to the new CA
	k.pods.System = []carotation.SystemWorkload{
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

// The spec requests a rotation of both CAs, but only one may run at a time. Next takes the stored state, in which
// Request and KubernetesRequest are the values that have already been served.
func TestRequestsForBothCAsAreServedOneAfterTheOther(t *testing.T) {
	both := &controlplanev1.TalosControlPlane{}
	both.Spec.Rotate = controlplanev1.RotateSpec{TalosCA: "t", KubernetesCA: "k"}

	check.EqualIn(t, "the Talos CA goes first", secrets.TalosCA, carotation.Next(secrets.CARotation{}, both).CA)
	check.EqualIn(t, "the Kubernetes CA follows once that is done", secrets.KubernetesCA, carotation.Next(secrets.CARotation{Request: "t"}, both).CA)
	check.EqualIn(t, "a running rotation finishes first", secrets.KubernetesCA, carotation.Next(secrets.CARotation{CA: secrets.KubernetesCA, Phase: secrets.CADrop}, both).CA)
	check.EqualIn(t, "none is next once both are served", true, carotation.Next(secrets.CARotation{Request: "t", KubernetesRequest: "k"}, both) == nil)
}

func TestStoredAnnotationRequestsOneRotationLikeItsField(t *testing.T) {
	served := secrets.CARotation{Request: "t", KubernetesRequest: "k"}
	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Annotations = map[string]string{controlplanev1.RotateTalosCAAnnotation: "t", controlplanev1.RotateKubernetesCAAnnotation: "k"}

	check.EqualIn(t, "a pending request is kept", "k", carotation.Next(secrets.CARotation{Request: "t"}, tcp).Request)
	check.EqualIn(t, "a served one is not repeated", true, carotation.Next(served, tcp) == nil)

	tcp.Annotations = nil
	tcp.Spec.Rotate = controlplanev1.RotateSpec{TalosCA: "t", KubernetesCA: "k"}
	check.EqualIn(t, "nor once its value has moved to the field", true, carotation.Next(served, tcp) == nil)
}

// A Kubernetes CA rotation restarts the workloads in kube-system. If the request to restart one keeps failing, it is
// retried until restartTimeout, and the rotation then advances without it.
func TestRejectedRestartOnlyDelaysTheRotation(t *testing.T) {
	dns := nodeops.Workload{Name: "coredns"}
	rejected := nodeops.Workload{Name: "agent"}

	k := kubernetesRotation(secrets.CAIssue)
	k.State.Switched = k.Now.Add(-24 * time.Hour)
	k.pods.System = []carotation.SystemWorkload{{Workload: dns, Complete: true}, {Workload: rejected, Complete: true, HostNetwork: true}}
	check.EqualIn(t, "however late, every restart is attempted", []nodeops.Workload{rejected, dns}, k.decide().Restart)

	k.pods.System[0].Restarted = k.Now
	k.pods.FailingSince = map[nodeops.Workload]time.Time{rejected: k.Now}
	check.EqualIn(t, "a failed request is retried", []nodeops.Workload{rejected}, k.decide().Restart)

	k.Now = k.Now.Add(restartTimeout)
	check.EqualIn(t, "the rotation advances in the end", true, k.decide().Advance)
}
