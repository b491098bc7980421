// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/test/framework/harness"
)

// writing lists the mutating verbs.
var writing = []string{"create", "update", "patch", "delete", "deletecollection"}

// tally counts a manager's requests in one namespace from the audit log.
type tally struct {
	namespace string

	// machines maps each machine name to the writes to its TalosConfig and data Secret.
	machines map[string][]string

	// secrets is how many data Secrets were created.
	secrets int

	// others counts the writes that concern the whole cluster, and events counts Event writes.
	others, events int

	// live lists the get and list requests that bypassed the manager's caches.
	live []string
}

func newTally(namespace string) tally {
	return tally{namespace: namespace, machines: map[string][]string{}}
}

// add counts a request and reports whether it is a successful write to anything but an Event.
func (t *tally) add(request harness.Request) bool {
	switch {
	case request.Namespace != t.namespace:
		return false
	case request.Live():
		t.live = append(t.live, request.URI)

		return false
	case !slices.Contains(writing, request.Verb):
		return false
	case request.Resource == "events":
		t.events++

		return false
	case request.Code >= http.StatusBadRequest:

		return false
	}

	t.count(request)

	return true
}

func (t *tally) count(request harness.Request) {
	data := request.Resource == "secrets" && strings.HasPrefix(request.Name, "m-")

	if !data && request.Resource != "talosconfigs" {
		t.others++

		return
	}

	if data && request.Verb == "create" {
		t.secrets++
	}

	t.machines[request.Name] = append(t.machines[request.Name], request.Verb+" "+request.Resource)
}

// writes returns the number of successful writes plus events.
func (t *tally) writes() int {
	sum := t.others + t.events

	for _, writes := range t.machines {
		sum += len(writes)
	}

	return sum
}

// mostOfMachine returns the longest list of writes for any one machine.
func (t *tally) mostOfMachine() []string {
	var most []string

	for _, writes := range t.machines {
		if len(writes) > len(most) {
			most = writes
		}
	}

	return most
}
