// SPDX-License-Identifier: Apache-2.0

package carotation_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// kubernetesCase is a fleet whose nodes all have one phase of a rotation of the Kubernetes CA.
type kubernetesCase struct {
	*fleet
	carotation.Rotation

	pods  carotation.Pods
	trust map[string]carotation.Trust
}

func newKubernetesCase(phase secrets.CAPhase) *kubernetesCase {
	k := &kubernetesCase{fleet: newFleet(), trust: map[string]carotation.Trust{}}
	k.Rotation = carotation.Rotation{
		CA: secrets.KubernetesCA, Request: "1",
		State: secrets.CARotation{CA: secrets.KubernetesCA, Phase: phase, New: "new", Replaced: []string{"old"}},
		Pods:  func() carotation.Pods { return k.pods }, Trust: func() map[string]carotation.Trust { return k.trust },
	}

	k.each("", func(m *nodeops.Machine) {
		m.Assessment = nodeops.Assessment{InSync: true}
		k.trust[m.Name] = carotation.Trust{Accepted: []string{"new"}}
	})

	return k
}

func (k *kubernetesCase) decide() carotation.Decision {
	return carotation.Decide(&k.Input, &k.Rotation)
}

func TestKubernetesCARotationNamesWhatHoldsIt(t *testing.T) {
	for message, test := range map[string]struct {
		phase  secrets.CAPhase
		change func(*kubernetesCase)
	}{
		"Ichor runs in this cluster":  {"", func(k *kubernetesCase) { k.SelfHosted = true }},
		"rotate-server-certificates":  {"", func(k *kubernetesCase) { k.trust["cp1"] = carotation.Trust{SignedKubelet: true} }},
		"kubeconfig Secret":           {secrets.CAAccept, func(k *kubernetesCase) { k.KubeconfigDue = true }},
		"to publish the new CA":       {secrets.CAIssue, func(k *kubernetesCase) { k.pods.Published = []string{"old"} }},
		"API server: no response":     {secrets.CAIssue, func(k *kubernetesCase) { k.pods.Unreadable = "no response" }},
		"operations on cp1":           {secrets.CAIssue, func(k *kubernetesCase) { k.get("cp1").Leased = true }},
		"b1: its node is unavailable": {secrets.CADrop, func(k *kubernetesCase) { k.get("b1").Unavailable = true }},
		"cluster's API server":        {secrets.CADrop, func(k *kubernetesCase) { k.Disconnected = true }},
		"spec.acceptedCAsSecretRef":   {secrets.CADrop, func(k *kubernetesCase) { k.trust["cp1"] = carotation.Trust{Accepted: []string{"old"}} }},
	} {
		k := newKubernetesCase(test.phase)
		check.EqualIn(t, message, true, k.decide().Advance)

		test.change(k)

		if got := k.decide(); got.Advance || !strings.Contains(got.Message, message) {
			t.Errorf("got %+v, want %q", got, message)
		}
	}
}

func TestSystemPodsRestartHostNetworkFirstAndABrokenOneOnlyDelays(t *testing.T) {
	k := newKubernetesCase(secrets.CAIssue)
	k.State.Switched = k.Now
	k.pods.System = []carotation.SystemWorkload{
		{Workload: nodeops.Workload{Name: "coredns"}, Complete: true, Restarted: k.Now.Add(-time.Hour)},
		{Workload: nodeops.Workload{Name: "kube-proxy"}, Complete: true, HostNetwork: true},
	}
	dns, proxy := &k.pods.System[0], &k.pods.System[1]

	k.get("b1").Unavailable = true
	check.Equal(t, []nodeops.Workload{proxy.Workload}, k.decide().Restart)

	k.get("b1").Unavailable = false
	proxy.Restarted, proxy.Complete = k.Now, false
	check.Equal(t, 0, len(k.decide().Restart))

	proxy.Complete = true
	check.Equal(t, []nodeops.Workload{dns.Workload}, k.decide().Restart)

	dns.Restarted, dns.Complete = k.Now, false
	check.Equal(t, false, k.decide().Advance)

	k.Now = k.Now.Add(5 * time.Minute)
	check.Equal(t, true, k.decide().Advance)
}

func TestControlPlaneAwaitsAllWorkersAndThenFinishesDespiteAGate(t *testing.T) {
	k := newKubernetesCase(secrets.CADrop)
	k.each("cp", func(m *nodeops.Machine) {
		m.Assessment = nodeops.Assessment{Work: nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeRotateCA}}
	})

	starts := func() bool {
		k.each("", func(m *nodeops.Machine) { m.Assessment.Current.Version = "v1.14.1" })

		return schedule.Admit(k.Input)[0].Granted
	}
	check.Equal(t, true, starts())

	k.get("b1").Assessment.InSync = false
	check.Equal(t, false, starts())

	k.get("b1").Assessment.InSync = true
	k.Checks.Gates = nodeops.Queued("a gate is closed")
	check.Equal(t, false, starts())

	k.get("cp1").Assessment = nodeops.Assessment{InSync: true}
	check.Equal(t, true, starts())
}

func TestRequestsForBothCAsAreServedOneAfterTheOther(t *testing.T) {
	both := map[string]string{controlplanev1.RotateTalosCAAnnotation: "t", controlplanev1.RotateKubernetesCAAnnotation: "k"}

	check.Equal(t, secrets.TalosCA, carotation.Next(secrets.CARotation{}, both).CA)
	check.Equal(t, secrets.KubernetesCA, carotation.Next(secrets.CARotation{Request: "t"}, both).CA)
	check.Equal(t, secrets.KubernetesCA, carotation.Next(secrets.CARotation{CA: secrets.KubernetesCA, Phase: secrets.CADrop}, both).CA)
	check.Equal(t, true, carotation.Next(secrets.CARotation{Request: "t", KubernetesRequest: "k"}, both) == nil)
}

func TestRejectedRestartOnlyDelaysTheRotation(t *testing.T) {
	dns, rejected := nodeops.Workload{Name: "coredns"}, nodeops.Workload{Name: "agent"}

	k := newKubernetesCase(secrets.CAIssue)
	k.State.Switched = k.Now.Add(-24 * time.Hour)
	k.pods.System = []carotation.SystemWorkload{{Workload: dns, Complete: true}, {Workload: rejected, Complete: true, HostNetwork: true}}
	check.EqualIn(t, "however late, every restart is attempted", []nodeops.Workload{rejected, dns}, k.decide().Restart)

	k.pods.System[0].Restarted = k.Now
	k.pods.FailingSince = map[nodeops.Workload]time.Time{rejected: k.Now}
	check.EqualIn(t, "a failed request is retried", []nodeops.Workload{rejected}, k.decide().Restart)

	k.Now = k.Now.Add(5 * time.Minute)
	check.EqualIn(t, "the rotation advances in the end", true, k.decide().Advance)
}
