// SPDX-License-Identifier: Apache-2.0

package former_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

// A former member is an etcd member that no longer belongs to the cluster, but whose node may return with its old data.
// Each case is one observation of that node. Ichor stops the node if it is certainly that member, forgets the record if
// it is obsolete, and otherwise keeps watching.
func TestOnlyANodeThatIsCertainToBeTheFormerMemberIsStopped(t *testing.T) {
	member := former.Member{Machine: "old", Host: "h", NodeName: "node", IDs: []string{"a"}, Restore: true}
	running := etcd.View{Answered: true, Self: 0xa, Data: etcd.DataPresent}
	booting := etcd.View{Answered: true, Data: etcd.DataPresent}
	late := member.Since.Add(former.Lifetime + time.Hour)

	machine := func(name, label, value string) []clusterv1.Machine {
		return []clusterv1.Machine{{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{label: value}}}}
	}
	itsOwnMachine := machine("old", infrastructurev1.HostLabel, "h")
	newMachineWithoutHost := machine("new", clusterv1.MachineControlPlaneLabel, "")

	for name, test := range map[string]struct {
		seen former.Sighting
		want former.Action
	}{
		"it is off":                          {former.Sighting{}, former.Watch},
		"its member runs":                    {former.Sighting{Etcd: running, Machines: newMachineWithoutHost}, former.Stop},
		"it boots with data":                 {former.Sighting{Etcd: booting}, former.Stop},
		"a new Machine waits for a host":     {former.Sighting{Etcd: booting, Machines: newMachineWithoutHost}, former.Stop},
		"its disk is not mounted yet":        {former.Sighting{Etcd: etcd.View{Answered: true}}, former.Watch},
		"it runs another member":             {former.Sighting{Etcd: etcd.View{Answered: true, Self: 0xb, Data: etcd.DataPresent}}, former.Forget},
		"it has no data":                     {former.Sighting{Etcd: etcd.View{Answered: true, Data: etcd.DataAbsent}}, former.Forget},
		"it is wiped":                        {former.Sighting{Wiped: true}, former.Forget},
		"a new Machine has its host and ID":  {former.Sighting{Etcd: running, Machines: machine("new", infrastructurev1.HostLabel, "h")}, former.Forget},
		"the restore has yet to delete it":   {former.Sighting{Etcd: running, Machines: itsOwnMachine, Restoring: true}, former.Watch},
		"the restore was canceled":           {former.Sighting{Etcd: running, Machines: itsOwnMachine}, former.Forget},
		"it has been silent for long":        {former.Sighting{Now: late}, former.Forget},
		"its TalosHost retains it that long": {former.Sighting{Now: late, Retained: true}, former.Watch},
	} {
		t.Run(name, func(t *testing.T) { NewWithT(t).Expect(member.Next(test.seen)).To(Equal(test.want)) })
	}

	// Without a recorded host, a booting node cannot be told from that of a new Machine, so it is not stopped.
	member.Host = ""
	NewWithT(t).Expect(member.Next(former.Sighting{Etcd: booting, Machines: newMachineWithoutHost})).To(Equal(former.Watch), "it may be the new Machine's node")
}

// The user permits erasing a former member by a consent that names its Machine. Storing the list of former members
// drops each name that is not in the list, so that an old permission cannot apply to a later member.
func TestConsentEndsWithItsMember(t *testing.T) {
	g := NewWithT(t)
	first := former.Member{Machine: "a", Host: "h"}
	second := former.Member{Machine: "b"}
	object := &metav1.ObjectMeta{Annotations: consenttest.Recording(
		consents.Entry{Kind: consents.FormerMember, ID: former.Erasure("a").ID()}, consents.Entry{Kind: consents.FormerMember, ID: former.Erasure("b").ID()},
	)}

	// Only b is stored, once although it is added twice, so the permission for a is dropped.
	former.Members{}.With(second).With(second).Store(object)
	g.Expect(former.Read(object.Annotations)).To(HaveExactElements(second))
	g.Expect(second.MayErase(object.Annotations)).To(BeTrue())
	g.Expect(first.MayErase(object.Annotations)).To(BeFalse())

	// An empty list removes both the list and the permission.
	former.Members{}.Store(object)
	g.Expect(object.Annotations).To(BeEmpty())
}

// The advice for a former etcd member is to erase its host. If the host is a container, the advice is to delete the
// container instead.
func TestAContainerIsCreatedAgainInsteadOfErased(t *testing.T) {
	g := NewWithT(t)

	g.Expect(former.Member{Machine: "a", Host: "h"}.Remedy("c")).To(ContainSubstring("accept " + former.Erasure("a").ID() + " --cluster c"))
	g.Expect(former.Member{Host: "h", Container: true}.Remedy("c")).To(And(ContainSubstring("delete the container"), Not(ContainSubstring("accept"))))
}
