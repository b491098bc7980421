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

// Bind decides the next step of a TalosHostMachine: claim or adopt a host, label the Machine with it, link the Node, or
// clean up. A Machine never moves to another host once it is labeled or provisioned. Each case edits a TalosHostMachine
// that asks for host h, with h and spare free in failure domain rack1. A survivor is a host that still runs a worker of
// the annotated cluster.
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
	hostValues := `{"host.address":"` + h.Spec.Address + `"}`

	noOwner := func(b *hosts.Binding) { b.Machine = nil }
	deleteMachine := func(b *hosts.Binding) { b.Machine.DeletionTimestamp = deleted }
	deleteHostMachine := func(b *hosts.Binding) { b.HostMachine.DeletionTimestamp = deleted }
	machineHasNode := func(b *hosts.Binding) { b.Machine.Status.NodeRef.Name = "node" }
	adoptMode := func(b *hosts.Binding) { b.HostMachine.Spec.Mode = infrastructurev1.HostModeAdopt }
	hasProviderID := func(b *hosts.Binding) { b.HostMachine.Spec.ProviderID = hosts.ProviderID(h) }
	otherFailureDomain := func(b *hosts.Binding) { b.Machine.Spec.FailureDomain = "rack2" }
	noFreeHost := func(b *hosts.Binding) { b.Free = nil }
	deleteHost := func(b *hosts.Binding) { b.Free[0].DeletionTimestamp = deleted }
	machineLabeled := func(host string) edit {
		return func(b *hosts.Binding) {
			b.Machine.Labels = map[string]string{infrastructurev1.HostLabel: host}
			b.Machine.Annotations = map[string]string{infrastructurev1.HostValuesAnnotation: hostValues}
		}
	}
	editValues := func(b *hosts.Binding) {
		b.Host = h.DeepCopy()
		b.Host.Spec.Values = map[string]string{"disk": "/dev/sdb"}
	}
	holdsHostIn := func(phase infrastructurev1.HostPhase) edit {
		return func(b *hosts.Binding) {
			b.Host = h
			b.Phase = phase
		}
	}
	annotateHost := func(key, value string) edit {
		return func(b *hosts.Binding) { b.Free[0].Annotations = map[string]string{key: value} }
	}
	pauseHost := annotateHost(clusterv1.PausedAnnotation, "")
	retainHost := annotateHost(infrastructurev1.RecordAnnotation, `{"phase":"Retained"}`)
	corruptRecord := annotateHost(infrastructurev1.RecordAnnotation, "{")
	survivorOfThisCluster := annotateHost(infrastructurev1.SurvivorAnnotation, "c")
	survivorOfAnotherCluster := annotateHost(infrastructurev1.SurvivorAnnotation, "other")
	hostRunsTalos := func(b *hosts.Binding) {
		b.Free[0].Status.Conditions[0].Reason = infrastructurev1.AlreadyConfiguredReason
	}
	anyHost := func(b *hosts.Binding) { b.HostMachine.Spec.HostSelector = &metav1.LabelSelector{} }
	controlPlane := func(b *hosts.Binding) { b.Machine.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""} }

	noHost := decision{AddFinalizer: true, Problem: hosts.Status{Reason: infrastructurev1.NoHostAvailableReason}}
	hostLost := decision{AddFinalizer: true, Problem: hosts.Status{Reason: infrastructurev1.HostLostReason}}
	adopted := decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed, Adopt: true, HostLabel: "h", HostValues: hostValues}

	for name, test := range map[string]struct {
		given []edit
		want  decision
	}{
		"waits for an owner":                             {given: []edit{noOwner}, want: decision{Problem: hosts.Status{Reason: infrastructurev1.WaitingForOwnerReason}}},
		"claims nothing for a deleted Machine":           {given: []edit{deleteMachine}, want: decision{}},
		"does not link the Node of a deleted Machine":    {given: []edit{holdsHostIn(provisioned), deleteMachine}, want: decision{}},
		"keeps the finalizer while it holds a host":      {given: []edit{holdsHostIn(infrastructurev1.HostReleasing), machineLabeled("h"), deleteHostMachine}, want: decision{}},
		"removes the finalizer once it holds no host":    {given: []edit{deleteHostMachine}, want: decision{RemoveFinalizer: true}},
		"removes the finalizer without an owner":         {given: []edit{deleteHostMachine, noOwner}, want: decision{RemoveFinalizer: true}},
		"deletes a Node that was never linked":           {given: []edit{machineLabeled("h"), deleteHostMachine}, want: decision{DeleteNode: true, RemoveFinalizer: true}},
		"leaves a linked Node to Cluster API":            {given: []edit{machineLabeled("h"), machineHasNode, deleteHostMachine}, want: decision{RemoveFinalizer: true}},
		"claims a host and labels the Machine":           {want: decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed, HostLabel: "h", HostValues: hostValues}},
		"claims the host that the label names":           {given: []edit{machineLabeled("h")}, want: decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed}},
		"claims no other host than the labeled one":      {given: []edit{machineLabeled("other")}, want: noHost},
		"claims no host in another failure domain":       {given: []edit{otherFailureDomain}, want: noHost},
		"reports that no host is free":                   {given: []edit{noFreeHost}, want: noHost},
		"adds the label after an interrupted claim":      {given: []edit{holdsHostIn(claimed)}, want: decision{AddFinalizer: true, HostLabel: "h", HostValues: hostValues}},
		"does not link the Node during provisioning":     {given: []edit{holdsHostIn(infrastructurev1.HostProvisioning), machineLabeled("h")}, want: decision{AddFinalizer: true}},
		"links the Node of a provisioned host":           {given: []edit{holdsHostIn(provisioned), machineLabeled("h")}, want: decision{AddFinalizer: true, LinkNode: true}},
		"prefers a survivor to a spare host":             {given: []edit{hostRunsTalos, survivorOfThisCluster, anyHost}, want: adopted},
		"adopts no running host without the annotation":  {given: []edit{hostRunsTalos}, want: noHost},
		"adopts no survivor of another cluster":          {given: []edit{hostRunsTalos, survivorOfAnotherCluster}, want: noHost},
		"adopts no survivor that it does not select":     {given: []edit{hostRunsTalos, survivorOfThisCluster, otherFailureDomain}, want: noHost},
		"adopts no survivor for the control plane":       {given: []edit{hostRunsTalos, survivorOfThisCluster, controlPlane}, want: noHost},
		"provisions a survivor that has been reset":      {given: []edit{survivorOfThisCluster, machineLabeled("h")}, want: decision{AddFinalizer: true, Claim: h, ClaimPhase: claimed}},
		"adopts the named host":                          {given: []edit{adoptMode}, want: adopted},
		"adopts a retained host":                         {given: []edit{adoptMode, retainHost}, want: adopted},
		"adopts even if it has a provider ID":            {given: []edit{adoptMode, hasProviderID}, want: adopted},
		"does not adopt a paused host":                   {given: []edit{adoptMode, pauseHost}, want: noHost},
		"adopts no other host than the labeled one":      {given: []edit{adoptMode, machineLabeled("other")}, want: noHost},
		"does not move a provisioned Machine":            {given: []edit{hasProviderID, machineLabeled("other")}, want: hostLost},
		"does not reclaim a host without the label":      {given: []edit{hasProviderID}, want: hostLost},
		"does not reclaim a retained host":               {given: []edit{hasProviderID, machineLabeled("h"), retainHost}, want: hostLost},
		"does not reclaim a paused host":                 {given: []edit{hasProviderID, machineLabeled("h"), pauseHost}, want: hostLost},
		"does not reclaim a deleted host":                {given: []edit{hasProviderID, machineLabeled("h"), deleteHost}, want: hostLost},
		"does not reclaim a host with an invalid record": {given: []edit{hasProviderID, machineLabeled("h"), corruptRecord}, want: hostLost},
		"copies an edit of the host's values": {
			given: []edit{holdsHostIn(claimed), machineLabeled("h"), editValues},
			want:  decision{AddFinalizer: true, HostValues: `{"host.address":"` + h.Spec.Address + `","host.values.disk":"/dev/sdb"}`},
		},
		"reclaims a host that has lost its record": {
			given: []edit{hasProviderID, machineLabeled("h")}, want: decision{AddFinalizer: true, Claim: h, ClaimPhase: provisioned, LinkNode: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosts.Binding{
				HostMachine: &infrastructurev1.TalosHostMachine{},
				Machine:     &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "m"}},
				Free:        []*infrastructurev1.TalosHost{readyHost("h"), readyHost("spare")},
			}
			b.HostMachine.Spec.HostName = "h"
			b.Machine.Spec.ClusterName = "c"

			for _, apply := range test.given {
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
