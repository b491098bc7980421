// SPDX-License-Identifier: Apache-2.0

package rotation_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func rotating(subjects ...secrets.Subject) *fixture {
	r := newRotation(rotation.Trust{})
	r.Subjects = subjects
	r.Spec.AllowDowntime = new(true)
	r.Get("cp2").ControlPlane = false
	r.Unserved = func() string { return "" }
	r.Each("", func(m *nodeops.Machine) { m.Assessment.Current.Version = "v1.14.7" })

	return r
}

func TestObstacleOfOneSecretHoldsNoOther(t *testing.T) {
	for message, test := range map[string]struct {
		subject secrets.Subject
		change  func(*fixture)
	}{
		"first upgrade a2":          {secrets.EncryptionKey, func(r *fixture) { r.Get("a2").Assessment.Current.Version = "v1.13.9" }},
		"the container of cp1":      {secrets.EtcdCA, func(r *fixture) { r.Get("cp1").Assessment.InContainer = true }},
		"allowDowntime":             {secrets.EtcdCA, func(r *fixture) { r.Spec.AllowDowntime = nil }},
		"add a third":               {secrets.EtcdCA, func(r *fixture) { r.Get("cp2").ControlPlane = true }},
		"keyDocumentsSecretRef":     {secrets.ServiceAccountKey, func(r *fixture) { r.KeyDocuments = true }},
		"turn KubeSpan off":         {secrets.DiscoverySecret, func(r *fixture) { r.Get("b1").Assessment.KubeSpan = true }},
		"retained TalosHosts w9":    {secrets.JoinToken, func(r *fixture) { r.Retained = []string{"w9"} }},
		"belongs to the AWSCluster": {secrets.Endpoint, func(r *fixture) { r.Infrastructure = "AWSCluster" }},
	} {
		t.Run(message, func(t *testing.T) {
			g := NewWithT(t)
			r := rotating(test.subject)
			g.Expect(r.decide().Advance).To(BeTrue())

			test.change(r)
			g.Expect(r.decide()).To(And(HaveField("NeedsUser()", true), HaveField("Message", ContainSubstring(message))))

			if tcp := (&controlplanev1.TalosControlPlane{}); test.subject != secrets.Endpoint {
				tcp.Spec.Rotate = controlplanev1.RotateSpec{AggregatorCA: "1", BootstrapToken: "1"}
				*test.subject.RequestOn(tcp).Value = "1"
				g.Expect(fmt.Sprint(rotation.Candidates(&r.Input, &r.Rotation, tcp))).To(Equal("[[" + test.subject.String() + "] [aggregator CA bootstrap token]]"))
			}
		})
	}
}

func TestOldKeysGoOnlyAfterTheirTasks(t *testing.T) {
	r := rotating(secrets.Keys()...)
	r.State.Phase = phases.Issue

	for task := r.decide().Task; task != ""; task = r.decide().Task {
		NewWithT(t).Expect(r.decide().Advance).To(BeFalse())
		r.State.Progress = r.State.After(task)
	}

	NewWithT(t).Expect(r.State.Done).To(HaveExactElements(
		rotation.RestartNetwork, rotation.SurveyPods, rotation.RewriteSecrets, rotation.AwaitTokens, rotation.ReissueTokenSecrets))
	NewWithT(t).Expect(r.decide().Advance).To(BeTrue())
}

// During a restore, only a former member can respond at the endpoint. Its Secrets are not those to rewrite.
func TestNoTaskRunsWithoutAControlPlane(t *testing.T) {
	r := rotating(secrets.RestoredData)
	r.State.Phase = phases.Issue
	NewWithT(t).Expect(r.decide().Task).To(Equal(rotation.RewriteSecrets))

	r.Machines = slices.DeleteFunc(r.Machines, func(m nodeops.Machine) bool { return m.ControlPlane })
	NewWithT(t).Expect(r.decide()).To(And(HaveField("Task", BeEmpty()), HaveField("Advance", false)))
}

func TestTokensAreRenewedInTimeOrByARestartOfEveryKubelet(t *testing.T) {
	g := NewWithT(t)
	switched := time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	after := func(minutes int) time.Time { return switched.Add(time.Duration(minutes) * time.Minute) }
	renewal := rotation.RenewalFrom(switched, time.Hour)

	g.Expect(rotation.TokensWait(renewal, []time.Time{after(1), {}}, after(50))).To(ContainSubstring("12:51:30"))
	g.Expect(rotation.TokensWait(renewal, []time.Time{after(1), {}}, after(52))).To(BeEmpty())
	g.Expect(rotation.TokensWait(renewal, []time.Time{after(1), after(2)}, after(3))).To(ContainSubstring("12:03:30"))
	g.Expect(rotation.TokensWait(renewal, []time.Time{after(1), after(2)}, after(4))).To(BeEmpty())
	g.Expect(rotation.RenewalFrom(switched, 1000*time.Hour).Until).To(BeTemporally("<", after(25*60)))
	g.Expect(rotation.RenewalFrom(switched, 0).Until).To(Equal(switched))
}

func TestEndpointIsRecordedOnlyOnceItIsWantedAndWorks(t *testing.T) {
	const old, edited = "https://192.0.2.10:6443", "https://api.example.com:6443"

	g := NewWithT(t)
	r := rotating()
	r.Each("cp", func(m *nodeops.Machine) { m.Assessment.Endpoint = old })

	toRecord := func(recorded, wanted string) string {
		return rotation.EndpointToRecord(&r.Input, apiendpoint.Record{InUse: recorded}, apiendpoint.Parse(wanted))
	}

	g.Expect(toRecord("", old)).To(Equal(old))
	g.Expect(toRecord(old, edited)).To(Equal(old))
	g.Expect(toRecord("", edited)).To(BeEmpty(), "an upgrade of Ichor must not start the edit that an earlier release has held")

	r.Disconnected = true
	g.Expect(toRecord("", old)).To(BeEmpty(), "it may be a mistake")

	r.Machines = nil
	g.Expect(toRecord(old, edited)).To(BeEmpty())
}
