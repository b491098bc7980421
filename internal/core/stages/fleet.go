// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Member is one Cluster of a Fleet.
type Member struct {
	Cluster *clusterv1.Cluster

	// ControlPlane is nil unless the Cluster has a TalosControlPlane.
	ControlPlane *controlplanev1.TalosControlPlane

	// Unchecked is true if its status is from before the manager's start.
	Unchecked bool
}

// Stage is the place of a cluster among the stages.
type Stage struct {
	// Earlier are the Clusters that it waits for.
	Earlier []*Member

	// Number is zero if a cycle leaves it undefined.
	Number int32

	// Problem is why no change can pass, with the remedy.
	Problem string
}

// Fleet finds earlier stages. It evaluates equal selectors once, and is not safe for concurrent use.
type Fleet struct {
	byNamespace map[string][]*Member
	selections  map[string]*selection
}

// selection is the earlier stage of all the control planes of a namespace that have the same nodeOperations.after.
type selection struct {
	members []*Member
	problem string

	// next holds the selections of the members, each with the first member that has it.
	next []link

	// number is valid once numbered is true.
	number   int32
	numbered bool
}

type link struct {
	*selection

	through *Member
}

// NewFleet indexes all Clusters. One that is being deleted belongs to no stage.
func NewFleet(members []Member) *Fleet {
	f := &Fleet{byNamespace: map[string][]*Member{}, selections: map[string]*selection{}}

	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Cluster.Name, b.Cluster.Name) })

	for i := range members {
		if cluster := members[i].Cluster; cluster.DeletionTimestamp.IsZero() {
			f.byNamespace[cluster.Namespace] = append(f.byNamespace[cluster.Namespace], &members[i])
		}
	}

	return f
}

// StageOf returns the place of a control plane that has nodeOperations.after.
func (f *Fleet) StageOf(tcp *controlplanev1.TalosControlPlane) Stage {
	own := f.selectionOf(tcp)
	stage := Stage{Earlier: own.members, Number: own.stageNumber(), Problem: own.problem}

	if stage.Number > 0 {
		return stage
	}

	// A cluster behind a cycle only waits. Those that form it report it.
	for _, next := range own.next {
		if next.reaches(own, map[*selection]bool{}) {
			stage.Problem = fmt.Sprintf("spec.nodeOperations.after forms a cycle through %s, which waits for itself. Correct the selectors or the Clusters' labels",
				next.through.nameFor(tcp.Namespace))

			break
		}
	}

	return stage
}

func (f *Fleet) selectionOf(tcp *controlplanev1.TalosControlPlane) *selection {
	after := tcp.Spec.NodeOperations.After
	after.HealthyMinutes = 0
	encoded, _ := json.Marshal(after) // It has only plain values.
	key := tcp.Namespace + string(encoded)

	if known := f.selections[key]; known != nil {
		return known
	}

	s := &selection{}
	f.selections[key] = s // before its members, which may lead back to it
	s.members, s.problem = f.selectMembers(tcp.Namespace, &after)

	for _, member := range s.members {
		if member.ControlPlane == nil || !member.ControlPlane.Spec.NodeOperations.After.IsDefined() {
			continue
		}

		next := f.selectionOf(member.ControlPlane)
		if !slices.ContainsFunc(s.next, func(known link) bool { return known.selection == next }) {
			s.next = append(s.next, link{next, member})
		}
	}

	return s
}

// selectMembers returns the Clusters that a control plane of a namespace waits for, or what is wrong with its selector.
func (f *Fleet) selectMembers(follower string, after *controlplanev1.EarlierStage) (members []*Member, problem string) {
	selector, err := metav1.LabelSelectorAsSelector(after.ClusterSelector)
	if err != nil {
		return nil, "spec.nodeOperations.after.clusterSelector is invalid: " + err.Error()
	}

	namespaces := after.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{follower}
	}

	for _, namespace := range namespaces {
		before := len(members)

		for _, member := range f.byNamespace[namespace] {
			if selector.Matches(labels.Set(member.Cluster.Labels)) && member.admits(follower) {
				members = append(members, member)
			}
		}

		if len(members) == before {
			return nil, noMatch(follower, namespace)
		}
	}

	return members, ""
}

// noMatch does not tell another namespace's missing Cluster from one that has not agreed.
func noMatch(follower, namespace string) string {
	message := "spec.nodeOperations.after.clusterSelector matches no Cluster of namespace " + namespace
	if namespace != follower {
		message += " that lists " + follower + " in its annotation " + controlplanev1.FollowersAnnotation
	}

	return message + ". Correct the selector or the Clusters"
}

// stageNumber returns the number of the stage that has this selection, or zero if it leads into a cycle.
func (s *selection) stageNumber() int32 {
	if s.numbered {
		return s.number // still zero if the selection is being numbered, and so is part of a cycle
	}

	s.numbered = true
	number := int32(2)

	for _, next := range s.next {
		earlier := next.stageNumber()
		if earlier == 0 {
			return 0
		}

		number = max(number, earlier+1)
	}

	s.number = number

	return number
}

func (s *selection) reaches(target *selection, seen map[*selection]bool) bool {
	if s == target || seen[s] {
		return s == target
	}

	seen[s] = true

	return slices.ContainsFunc(s.next, func(next link) bool { return next.reaches(target, seen) })
}

// admits reports whether the control planes of a namespace may wait for the member.
func (m *Member) admits(follower string) bool {
	listed := strings.Split(m.Cluster.Annotations[controlplanev1.FollowersAnnotation], ",")

	return m.Cluster.Namespace == follower || slices.ContainsFunc(listed, func(namespace string) bool { return strings.TrimSpace(namespace) == follower })
}

// nameFor returns what the users of a namespace may know the member as.
func (m *Member) nameFor(follower string) string {
	if m.Cluster.Namespace != follower {
		return "a Cluster of namespace " + m.Cluster.Namespace
	}

	return "Cluster " + m.Cluster.Name
}
