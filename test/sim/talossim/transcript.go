// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/role"
)

// transcript is the ordered log of what happened to the simulated nodes. Its zero value is empty.
type transcript struct {
	mu      sync.Mutex
	entries []entry
}

// entry is one line of the transcript. A call that changes nothing is marked as a read.
type entry struct {
	text string
	read bool
}

func (t *transcript) add(e entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries = append(t.entries, e)
}

// Transcript returns one line for each boot, installation, fault and mutating call, in order. A call is recorded when it ends, and nodes
// are identified by machine name. It has no addresses, times, IDs or config values, so the same scenario always gives the same text.
func (w *World) Transcript() string { return w.transcript.text(false) }

// FullTranscript is like Transcript, but includes read-only calls. Consecutive equal lines are collapsed, because the number of polls
// depends on timing.
func (w *World) FullTranscript() string { return w.transcript.text(true) }

func (t *transcript) text(reads bool) string {
	t.mu.Lock()
	entries := slices.Clone(t.entries)
	t.mu.Unlock()
	var lines []string
	for _, e := range entries {
		if e.read && (!reads || len(lines) > 0 && lines[len(lines)-1] == e.text) {
			continue
		}
		lines = append(lines, e.text)
	}
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}

// note adds a line about the machine to the transcript.
func (n *Node) note(format string, args ...any) {
	n.world.transcript.add(entry{text: n.Name() + ": " + fmt.Sprintf(format, args...)})
}

type remarksKey struct{}

// remarks are the details that a call adds to its line in the transcript.
type remarks struct {
	mu    sync.Mutex
	words []string
	// reads is set by a call that changed nothing, although its method can change the node.
	reads bool
}

// remark adds detail to the current call's line in the transcript.
func remark(ctx context.Context) *remarks {
	if r, ok := ctx.Value(remarksKey{}).(*remarks); ok {
		return r
	}
	return &remarks{}
}

func (r *remarks) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.words = append(r.words, fmt.Sprintf(format, args...))
}

// readOnly lists the methods that change nothing but require more than the reader role.
var readOnly = []string{
	"/machine.MachineService/Read", "/machine.MachineService/Copy", "/machine.MachineService/Kubeconfig",
	"/machine.MachineService/EtcdSnapshot", "/machine.MachineService/GenerateClientConfiguration",
}

// changes reports whether a method can change anything.
func changes(full string) bool {
	if slices.Contains(readOnly, full) {
		return false
	}
	switch full {
	case "/machine.MachineService/ApplyConfiguration", "/storage.StorageService/BlockDeviceWipe":
		return true // a reader may, in maintenance mode
	}
	allowed, known := allowedRoles[full]
	return !known || !allowed.Includes(role.Reader)
}

// noteCall adds a line for a call to the transcript.
func (n *Node) noteCall(full string, roles role.Set, r *remarks, code string) {
	r.mu.Lock()
	words := slices.Concat([]string{shortMethod(full)}, r.words)
	read := r.reads || !changes(full)
	r.mu.Unlock()
	text := fmt.Sprintf("%s: %s by %s: %s", n.Name(), strings.Join(words, " "), strings.Join(roles.Strings(), ","), code)
	n.world.transcript.add(entry{text: text, read: read})
}

// describe names the faults that are set, without their values.
func (f Faults) describe() string {
	var names []string
	value := reflect.ValueOf(f)
	for i := range value.NumField() {
		if !value.Field(i).IsZero() {
			names = append(names, value.Type().Field(i).Name)
		}
	}
	if len(names) == 0 {
		return "no faults"
	}
	return "faults: " + strings.Join(names, ", ")
}
