// SPDX-License-Identifier: Apache-2.0

// Package holder decides which manager may change a cluster. The workload cluster stores one Record, and each write of
// it is a compare-and-swap. The package is pure.
package holder

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Record names the manager of a cluster. The zero value means that none is recorded.
type Record struct {
	Manager

	// Earlier has the IDs of the previous holders, oldest first.
	Earlier []string `json:"earlier,omitempty"`

	// Released is true once the holder has begun to delete its Cluster. The nodes may keep running.
	Released bool `json:"released,omitempty"`

	// Paused is true while the holder's Cluster is paused, as during a move. The target then awaits no objection.
	Paused bool `json:"paused,omitempty"`

	// Claimants has the IDs of the copies waiting to succeed the holder, and Refused those that it last objected to.
	Claimants []string `json:"claimants,omitempty"`
	Refused   []string `json:"refused,omitempty"`

	// Run is the last run of the up command. It is the zero value while a management cluster is the holder.
	Run Run `json:"run,omitzero"`
}

// Manager is a set of objects that describes a cluster, in a management cluster or in the state of up.
type Manager struct {
	// ID is the UID of the Cluster, and Lineage the UID that it had before any move or restore.
	ID      string `json:"id"`
	Lineage string `json:"lineage"`

	// Name tells a user where to find the manager.
	Name string `json:"name"`
}

// Run is a run of the up command. All computers that share a state are one Manager, and take turns with their runs.
type Run struct {
	Version

	// Active is true until the run has stored its final state. It stays true if the run is killed.
	Active bool `json:"active,omitempty"`

	// Time is that of the last write, by the writer's clock. It is only shown.
	Time time.Time `json:"time"`
}

// Version identifies one write of a Record by the up command.
type Version struct {
	// Number grows with each write, and ID is random.
	Number uint64 `json:"number"`
	ID     string `json:"id"`
}

// ManagerOf returns the Manager that a Cluster belongs to.
func ManagerOf(cluster *clusterv1.Cluster, name string) Manager {
	return Manager{ID: string(cluster.UID), Lineage: cmp.Or(cluster.Annotations[controlplanev1.LineageAnnotation], string(cluster.UID)), Name: name}
}

// Term returns the name of the current holder's tenure, such as "term-2". A take-over ends only that one.
func (r Record) Term() string { return "term-" + strconv.Itoa(len(r.Earlier)+1) }

// Admits reports whether a manager is the holder, or may become it at once. takeOver is the term that the user has asked to end.
func (r Record) Admits(m Manager, takeOver string) bool {
	vacant := r.ID == "" || r.Released

	return vacant || r.Readmits(m, takeOver)
}

// Readmits reports whether a manager that was refused earlier may act as the holder. Unlike Admits, a vacancy is not
// enough: its objects may be out of date, so the user must take over.
func (r Record) Readmits(m Manager, takeOver string) bool {
	return r.ID == m.ID || takeOver == r.Term()
}

// HeldBy returns the Record with a manager as its holder.
func (r Record) HeldBy(m Manager) Record {
	switch r.ID {
	case m.ID:
		return r
	case "":
		return Record{Manager: m}
	default:
		return Record{Manager: m, Earlier: append(slices.Clone(r.Earlier), r.ID)}
	}
}

// Overrules reports whether a take-over or restore annotation with the Cluster's own UID makes it the holder regardless
// of the record. The record cannot decide that, because the workload cluster's administrator can write any, and a
// snapshot brings back an old one. A copy of the Cluster has another UID, so the annotation does nothing there.
func Overrules(cluster *clusterv1.Cluster) bool {
	uid := string(cluster.UID)

	return uid != "" && (cluster.Annotations[controlplanev1.TakeOverAnnotation] == uid || cluster.Annotations[controlplanev1.RestoredAnnotation] == uid)
}

// Refusal tells the user how to take over. The holder's name is untrusted, so it is quoted and comes last.
func (r Record) Refusal(cluster *clusterv1.Cluster) string {
	return fmt.Sprintf("Another manager holds the cluster, so this Cluster is paused. %s. Unverified name of the holder, as stored in the workload cluster: %q",
		howToTakeOver(cluster, r.Term()), r.Name)
}

// TakeOver asks whether to end a holder's term.
func TakeOver(term string) consents.Question {
	return consents.Question{Kind: consents.TakeOver, Subjects: []string{term}}
}

// mayEnd reports whether the user has accepted to take the cluster over from the holder of a term.
func mayEnd(cluster *clusterv1.Cluster, term string) bool {
	return consents.Read(cluster.Annotations).Covers(TakeOver(term))
}

func howToTakeOver(cluster *clusterv1.Cluster, term string) string {
	return fmt.Sprintf("To end the holder's %s and manage the cluster here instead, run %s (if no other manager exists, you can annotate the Cluster with %s=%s, which lasts)",
		term, prose.ForCluster(TakeOver(term).Command(), cluster.Namespace, cluster.Name), controlplanev1.TakeOverAnnotation, cluster.UID)
}

const maxNameLength = 256

// PlainName reduces a stored name to one short line without quotes, markup, shell expansions or control characters.
func PlainName(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune(" .,:/@_-()", c) {
			return c
		}

		return '_'
	}, name[:min(len(name), maxNameLength)])
}
