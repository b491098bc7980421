// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestHostMachineClaimsAndReleasesItsHost(t *testing.T) {
	type (
		edit     = func(*hosts.Binding)
		decision = hosts.BindingDecision
	)

	const (
		claimed     = infrastructurev1.HostClaimed
		provisioned = infrastructurev1.HostProvisioned
	)

	deleted := &metav1.Time{Time: start}
	h := readyHost("h")
	copied := `{"host.address":"` + h.Spec.Address + `"}`

	noOwner := func(b *hosts.Binding) { b.Machine = nil }
	deleteMachine := func(b *hosts.Binding) { b.Machine.DeletionTimestamp = deleted }
	deleteHostMachine := func(b *hosts.Binding) { b.HostMachine.DeletionTimestamp = deleted }
	linked := func(b *hosts.Binding) { b.Machine.Status.NodeRef.Name = "node" }
	adopts := func(b *hosts.Binding) { b.HostMachine.Spec.Mode = infrastructurev1.HostModeAdopt }
	hasProviderID := func(b *hosts.Binding) { b.HostMachine.Spec.ProviderID = hosts.ProviderID(h) }
	otherFailureDomain := func(b *hosts.Binding) { b.Machine.Spec.FailureDomain = "rack2" }
	noFreeHost := func(b *hosts.Binding) { b.Free = nil }
	deleteHost := func(b *hosts.Binding) { b.Free[0].DeletionTimestamp = deleted }
	labeled := func(host string) edit {
		return func(b *hosts.Binding) {
			b.Machine.Labels = map[string]string{infrastructurev1.HostLabel: host}
			b.Machine.Annotations = map[string]string{infrastructurev1.HostValuesAnnotation: copied}
		}
	}
	editValues := func(b *hosts.Binding) {
		b.Host = h.DeepCopy()
		b.Host.Spec.Values = map[string]string{"disk": "/dev/sdb"}
	}
	holds := func(phase infrastructurev1.HostPhase) edit {
		return func(b *hosts.Binding) { b.Host, b.Phase = h, phase }
	}
	annotateHost := func(key, value string) edit {
		return func(b *hosts.Binding) { b.Free[0].Annotations = map[string]string{key: value} }
	}
	pauseHost := annotateHost(clusterv1.PausedAnnotation, "")
	retainHost := annotateHost(infrastructurev1.RecordAnnotation, `{"phase":"Retained"}`)
	corruptRecord := annotateHost(infrastructurev1.RecordAnnotation, "{")
	survived := annotateHost(infrastructurev1.SurvivorAnnotation, "c")
	survivedAnother := annotateHost(infrastructurev1.SurvivorAnnotation, "other")
	running := func(b *hosts.Binding) {
		b.Free[0].Status.Conditions[0].Reason = infrastructurev1.AlreadyConfiguredReason
	}
	anyHost := func(b *hosts.Binding) { b.HostMachine.Spec.HostSelector = &metav1.LabelSelector{} }
	controlPlane := func(b *hosts.Binding) { b.Machine.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""} }

	noHost := decision{AddFinalizer: true, Problem: hosts.Status{Reason: infrastructurev1.NoHostAvailableReason}}
	lost := decision{AddFinalizer: true, Problem: hosts.Status{Reason: infrastructurev1.HostLostReason}}
	adopted := decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed, Adopt: true, HostLabel: "h", HostValues: copied}

	for name, test := range map[string]struct {
		edits []edit
		want  decision
	}{
		"waits for an owner":                             {[]edit{noOwner}, decision{Problem: hosts.Status{Reason: infrastructurev1.WaitingForOwnerReason}}},
		"claims nothing for a deleted Machine":           {[]edit{deleteMachine}, decision{}},
		"does not link the Node of a deleted Machine":    {[]edit{holds(provisioned), deleteMachine}, decision{}},
		"keeps the finalizer while it holds a host":      {[]edit{holds(infrastructurev1.HostReleasing), labeled("h"), deleteHostMachine}, decision{}},
		"removes the finalizer once it holds no host":    {[]edit{deleteHostMachine}, decision{RemoveFinalizer: true}},
		"removes the finalizer without an owner":         {[]edit{deleteHostMachine, noOwner}, decision{RemoveFinalizer: true}},
		"deletes a Node that was never linked":           {[]edit{labeled("h"), deleteHostMachine}, decision{DeleteNode: true, RemoveFinalizer: true}},
		"leaves a linked Node to Cluster API":            {[]edit{labeled("h"), linked, deleteHostMachine}, decision{RemoveFinalizer: true}},
		"claims a host and labels the Machine":           {nil, decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed, HostLabel: "h", HostValues: copied}},
		"claims the host that the label names":           {[]edit{labeled("h")}, decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed}},
		"claims no other host than the labeled one":      {[]edit{labeled("other")}, noHost},
		"claims no host in another failure domain":       {[]edit{otherFailureDomain}, noHost},
		"reports that no host is free":                   {[]edit{noFreeHost}, noHost},
		"adds the label after an interrupted claim":      {[]edit{holds(claimed)}, decision{AddFinalizer: true, HostLabel: "h", HostValues: copied}},
		"does not link the Node during provisioning":     {[]edit{holds(infrastructurev1.HostProvisioning), labeled("h")}, decision{AddFinalizer: true}},
		"links the Node of a provisioned host":           {[]edit{holds(provisioned), labeled("h")}, decision{AddFinalizer: true, LinkNode: true}},
		"prefers a survivor to a spare host":             {[]edit{running, survived, anyHost}, adopted},
		"adopts no running host without the annotation":  {[]edit{running}, noHost},
		"adopts no survivor of another cluster":          {[]edit{running, survivedAnother}, noHost},
		"adopts no survivor that it does not select":     {[]edit{running, survived, otherFailureDomain}, noHost},
		"adopts no survivor for the control plane":       {[]edit{running, survived, controlPlane}, noHost},
		"provisions a survivor that has been reset":      {[]edit{survived, labeled("h")}, decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed}},
		"adopts the named host":                          {[]edit{adopts}, adopted},
		"adopts a retained host":                         {[]edit{adopts, retainHost}, adopted},
		"adopts even if it has a provider ID":            {[]edit{adopts, hasProviderID}, adopted},
		"does not adopt a paused host":                   {[]edit{adopts, pauseHost}, noHost},
		"adopts no other host than the labeled one":      {[]edit{adopts, labeled("other")}, noHost},
		"does not move a provisioned Machine":            {[]edit{hasProviderID, labeled("other")}, lost},
		"does not reclaim a host without the label":      {[]edit{hasProviderID}, lost},
		"does not reclaim a retained host":               {[]edit{hasProviderID, labeled("h"), retainHost}, lost},
		"does not reclaim a paused host":                 {[]edit{hasProviderID, labeled("h"), pauseHost}, lost},
		"does not reclaim a deleted host":                {[]edit{hasProviderID, labeled("h"), deleteHost}, lost},
		"does not reclaim a host with an invalid record": {[]edit{hasProviderID, labeled("h"), corruptRecord}, lost},
		"copies an edit of the host's values": {
			[]edit{holds(claimed), labeled("h"), editValues},
			decision{AddFinalizer: true, HostValues: `{"host.address":"` + h.Spec.Address + `","host.values.disk":"/dev/sdb"}`},
		},
		"reclaims a host that has lost its record": {
			[]edit{hasProviderID, labeled("h")}, decision{AddFinalizer: true, Claim: h, ClaimPhase: provisioned, LinkNode: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosts.Binding{
				HostMachine: &infrastructurev1.TalosHostMachine{},
				Machine:     &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "m"}},
				Free:        []*infrastructurev1.TalosHost{readyHost("h"), readyHost("spare")},
			}
			b.HostMachine.Spec.HostName, b.Machine.Spec.ClusterName = "h", "c"

			for _, apply := range test.edits {
				apply(&b)
			}

			// Clear the free hosts unless the machine needs one, because the real reconciler lists them only in that case.
			if !b.NeedsHost() {
				b.Free = nil
			}

			byName := cmp.Transformer("name", func(host *infrastructurev1.TalosHost) string {
				if host == nil {
					return ""
				}

				return host.Name
			})
			byReason := cmp.Transformer("reason", func(status hosts.Status) string { return status.Reason })

			check.Equal(t, test.want, hosts.Bind(b), byName, byReason)
		})
	}
}
