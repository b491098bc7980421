// SPDX-License-Identifier: Apache-2.0

package consents

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

var (
	idFormat   = regexp.MustCompile(fmt.Sprintf(`^([a-z-]+)-([0-9a-f]{%d})[0-9a-f]{%d}$`, objectDigits, questionDigits))
	listFormat = regexp.MustCompile(`\[([^][]+)\]`)
)

// Offer is a question as a message publishes it.
type Offer struct {
	// Machine is as in Question.
	Machine string

	// Message tells what is at stake.
	Message string

	// Entry answers the question.
	Entry Entry
}

// Find returns the offer of an ID in the longest message that has it. machines are the names of the Cluster's Machines.
func Find(id string, messages, machines []string) (Offer, bool) {
	parts := idFormat.FindStringSubmatch(id)
	if parts == nil {
		return Offer{}, false
	}

	kind := Kind(parts[1])
	objects := xslices.Filter(append([]string{""}, machines...), func(name string) bool { return digest(name, objectDigits) == parts[2] })

	offering := xslices.Filter(messages, func(message string) bool { return strings.Contains(message, " accept "+id) })
	slices.SortStableFunc(offering, func(a, b string) int { return cmp.Compare(len(b), len(a)) })

	for _, message := range offering {
		for _, machine := range objects {
			subjects := listedSubjects(Question{Kind: kind, Machine: machine}, id, message)

			if len(subjects) > 0 || !kind.listsSubjects() {
				return Offer{Machine: machine, Message: message, Entry: Entry{Kind: kind, ID: id, Subjects: subjects}}, true
			}
		}
	}

	return Offer{}, false
}

// KindOf returns the kind of an ID, or "" if that is malformed.
func KindOf(id string) Kind {
	if parts := idFormat.FindStringSubmatch(id); parts != nil {
		return Kind(parts[1])
	}

	return ""
}

// listedSubjects returns the List in a message with which the question has the ID, or nil. No other text can pass.
func listedSubjects(q Question, id, message string) []string {
	for _, list := range listFormat.FindAllStringSubmatch(message, -1) {
		if q.Subjects = strings.Fields(list[1]); q.ID() == id {
			return q.Subjects
		}
	}

	return nil
}
