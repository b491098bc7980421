// SPDX-License-Identifier: Apache-2.0

// Package former decides about the nodes that may have etcd data although their Machine is gone. Those from before a
// restore form the old cluster again as soon as they have a quorum, and take its virtual IP.
//
// It is pure. The controllers and the CLI may import it.
package former

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxMembers bounds the annotation. The oldest entries go first.
const maxMembers = 32

// Member is what identifies the node of a former member. Its JSON form is stored in an annotation.
type Member struct {
	Machine string `json:"machine"`

	// Host is the name of its TalosHost, if it ran on one.
	Host string `json:"host,omitempty"`

	Addresses  []clusterv1.MachineAddress `json:"addresses"`
	NodeName   string                     `json:"nodeName,omitempty"`
	SystemUUID string                     `json:"systemUUID,omitempty"`

	// IDs are those that its etcd member has had.
	IDs []string `json:"ids"`

	// Restore is true if a restore has replaced its etcd, and false if that etcd has removed it.
	Restore bool      `json:"restore,omitempty"`
	Since   time.Time `json:"since"`

	// Container is true if Talos runs in a container, which it cannot wipe.
	Container bool `json:"container,omitempty"`
}

// Of describes the node of a Machine.
func Of(machine *clusterv1.Machine, addresses []clusterv1.MachineAddress, ids []etcd.MemberID, now time.Time) Member {
	m := Member{
		Machine: machine.Name, Host: machine.Labels[infrastructurev1.HostLabel], Addresses: addresses, NodeName: machine.Status.NodeRef.Name,
		Since: now.UTC().Truncate(time.Second), IDs: xslices.Map(ids, etcd.MemberID.String),
	}

	if info := machine.Status.NodeInfo; info != nil {
		m.SystemUUID = info.SystemUUID
	}

	return m
}

// String names the node as its user knows it.
func (m Member) String() string {
	if m.Host != "" {
		return "TalosHost " + m.Host
	}

	return "the node of former Machine " + m.Machine
}

// Remedy says how the user wipes the node. It continues a sentence such as "To reuse it, ".
func (m Member) Remedy(cluster string) string {
	if m.Container {
		return "delete the container and its volumes, and create it again"
	}

	return "run " + prose.ForCluster(Erasure(m.Machine).Command(), "", cluster) + ", and then switch it on"
}

// Members are the former members of one control plane.
type Members []Member

// Read returns the former members that the annotations of a TalosControlPlane list.
func Read(annotations map[string]string) (members Members, _ error) {
	if value, found := annotations[controlplanev1.FormerMembersAnnotation]; found && json.Unmarshal([]byte(value), &members) != nil {
		return nil, fmt.Errorf("annotation %s of the TalosControlPlane is invalid: remove it", controlplanev1.FormerMembersAnnotation)
	}

	return members, nil
}

// Store writes the members into the annotations. It keeps the user's consent to erase only for members still listed.
func (all Members) Store(object *metav1.ObjectMeta) {
	consents.Remove(object.Annotations, consents.FormerMember, func(e consents.Entry) bool {
		return !slices.ContainsFunc(all, func(m Member) bool { return consents.Record{e}.Covers(Erasure(m.Machine)) })
	})

	delete(object.Annotations, controlplanev1.FormerMembersAnnotation)

	if len(all) > 0 {
		encoded, _ := json.Marshal(all) // It has only plain values.
		metav1.SetMetaDataAnnotation(object, controlplanev1.FormerMembersAnnotation, string(encoded))
	}
}

// With returns the list with m added, unless its Machine is listed. The oldest entries are dropped beyond maxMembers.
func (all Members) With(m Member) Members {
	if _, listed := all.Named(m.Machine); listed {
		return all
	}

	return append(slices.Clone(all[max(0, len(all)+1-maxMembers):]), m)
}

// Named finds a member by the name of its Machine or its host.
func (all Members) Named(name string) (Member, bool) {
	i := slices.IndexFunc(all, func(m Member) bool { return m.Machine == name || m.Host == name })
	if i < 0 {
		return Member{}, false
	}

	return all[i], true
}

// Erasure asks whether to erase the node of a former member. It names the Machine, so it covers no later use of the node.
func Erasure(machine string) consents.Question {
	return consents.Question{Kind: consents.FormerMember, Subjects: []string{machine}}
}

// MayErase reports whether the user agreed to erase the node.
func (m Member) MayErase(annotations map[string]string) bool {
	return consents.Read(annotations).Covers(Erasure(m.Machine))
}

// Offers returns a message for each member that Talos can wipe. The question stands for as long as it is listed.
func (all Members) Offers() (messages []string) {
	for _, m := range all {
		if !m.Container {
			messages = append(messages, fmt.Sprintf("To erase %s, a former etcd member, when it next responds, unless it has the last copy of a volume, run %s, "+
				"and then switch it on", m, Erasure(m.Machine).Command()))
		}
	}

	return messages
}
