// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// An IPAddressClaim is usable only if this Machine owns it, it is not being deleted, it is for the requested pool, and
// it has an address. Each case edits a usable claim, and its key is a pattern for the reason that whyUnusable returns.
func TestOnlyTheMachinesOwnClaimGivesItAnAddress(t *testing.T) {
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "w-1", UID: "now"}}
	wanted := bootstrapv1.AddressClaim{Name: "lan", PoolRef: bootstrapv1.AddressPoolReference{Kind: "Pool", Name: "a"}}

	for want, edit := range map[string]func(*ipamv1.IPAddressClaim){
		"^$":                 func(*ipamv1.IPAddressClaim) {},
		"does not belong to": func(c *ipamv1.IPAddressClaim) { c.OwnerReferences[0].UID = "earlier" },
		"is being deleted":   func(c *ipamv1.IPAddressClaim) { c.DeletionTimestamp = new(metav1.Unix(1, 0)) },
		"is not for Pool a":  func(c *ipamv1.IPAddressClaim) { c.Spec.PoolRef.Name = "b" },
		"no address yet.*: full": func(c *ipamv1.IPAddressClaim) {
			c.Status = ipamv1.IPAddressClaimStatus{Conditions: []metav1.Condition{{Type: ipamv1.IPAddressClaimReadyCondition, Message: "full"}}}
		},
	} {
		t.Run(want, func(t *testing.T) {
			claim := &ipamv1.IPAddressClaim{}
			claim.OwnerReferences = []metav1.OwnerReference{{UID: machine.UID, Controller: new(true)}}
			claim.Spec.PoolRef = poolOf(wanted)
			claim.Status.AddressRef.Name = "w-1-lan"
			edit(claim)

			NewWithT(t).Expect(whyUnusable(claim, machineOwner(machine), wanted)).To(MatchRegexp(want))
		})
	}
}
