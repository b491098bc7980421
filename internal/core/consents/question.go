// SPDX-License-Identifier: Apache-2.0

// Package consents has the questions that wait for a one-time yes, and the record of the answers. It is pure.
//
// Whatever waits computes its Question, and continues only if the Record of its object covers that. Otherwise, its
// message ends with the question's Command. Find reads such a message back, to get the Entry that answers it.
package consents

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Kind is what a consent allows. It is stored, and begins each ID.
type Kind string

// The kinds that concern a Machine.
const (
	// DataLoss lets a deletion destroy the node's data of volumes, backing images and OSDs.
	DataLoss Kind = "data-loss"

	// EraseData lets a config change that erases volumes destroy such data.
	EraseData Kind = "erase-data"

	// OverwriteDisks lets new volumes take disks although that overwrites data or is unsafe.
	OverwriteDisks Kind = "overwrite-disks"

	// EraseVolumes lets a config change erase the volumes with some UUIDs, so that they can move.
	EraseVolumes Kind = "erase-volumes"

	// LostVolume gives up the volumes with some UUIDs, and keeps their replacements.
	LostVolume Kind = "lost-volume"

	// StrictLocal lets strict-local volumes be unavailable during one reboot.
	StrictLocal Kind = "strict-local"

	// DropExtension lets an upgrade remove a system extension that the infrastructure provider needs.
	DropExtension Kind = "drop-extension"
)

// The kinds that concern the control plane.
const (
	// Insist keeps the config changes of one revision of the inputs, although they do harm.
	Insist Kind = "insist"

	// EtcdLost gives up the etcd that was bootstrapped on a Machine, and allows one new bootstrap.
	EtcdLost Kind = "etcd-lost"

	// FormerMember allows the erasure of the node that a deleted Machine's etcd member ran on.
	FormerMember Kind = "former-member"

	// ServedElsewhere declares that the API server that has responded at an endpoint is permanently gone.
	ServedElsewhere Kind = "served-elsewhere"

	// DropEndpoint ends the move of the control-plane endpoint, after which the old one no longer works.
	DropEndpoint Kind = "drop-endpoint"

	// SkipStage starts the changes that wait for an earlier stage.
	SkipStage Kind = "skip-stage"

	// CancelRestore ends an unfinished etcd restore at the step that it has reached.
	CancelRestore Kind = "cancel-restore"
)

// TakeOver ends the term of the manager that holds the cluster. It is the only kind that the Cluster records.
const TakeOver Kind = "take-over"

// listsSubjects is true for the kinds whose question changes or vanishes before the consent is used up. Their Entry
// therefore has the subjects, which are their only facts, and their message must include the List.
func (k Kind) listsSubjects() bool {
	return k == DataLoss || k == EraseData || k == EraseVolumes || k == StrictLocal || k == EtcdLost
}

// Question is something that waits for a one-time yes.
type Question struct {
	Kind Kind

	// Machine is the name of the Machine that it concerns, or empty for the control plane.
	Machine string

	// Subjects name what is at stake, such as disks or volumes.
	Subjects []string

	// Facts are what else the yes depends on. They must survive a move, and stay the same from poll to poll.
	Facts []string
}

// An ID ends with two digests of these lengths: that of the Machine's name, and that of the whole question.
const (
	objectDigits   = 6
	questionDigits = 8
)

// ID identifies the question with all its facts.
func (q Question) ID() string {
	whole := fmt.Sprintf("%q %q %q %q", q.Kind, q.Machine, q.sortedSubjects(), q.Facts)

	return string(q.Kind) + "-" + digest(q.Machine, objectDigits) + digest(whole, questionDigits)
}

// Command quotes the command that answers the question.
func (q Question) Command() string { return prose.Command("accept", q.ID()) }

// List names all subjects in the form that Find reads. It belongs in the same sentence as the Command.
func (q Question) List() string { return "[" + strings.Join(q.sortedSubjects(), " ") + "]" }

func (q Question) sortedSubjects() []string {
	return slices.Compact(slices.Sorted(slices.Values(q.Subjects)))
}

func digest(text string, digits int) string {
	sum := sha256.Sum256([]byte(text))

	return hex.EncodeToString(sum[:])[:digits]
}
