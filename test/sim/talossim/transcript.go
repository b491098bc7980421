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
	mu    sync.Mutex
	lines []string
}

func (t *transcript) add(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, line+"\n")
}

// Transcript returns one line for each boot, installation, fault and mutating call, in order. A call is recorded when
// it ends, and nodes are identified by machine name. It has no addresses, times, IDs or config values, so the same
// scenario always gives the same text.
func (w *World) Transcript() string {
	w.transcript.mu.Lock()
	defer w.transcript.mu.Unlock()

	return strings.Join(w.transcript.lines, "")
}

// note adds a line about the machine to the transcript.
func (n *Node) note(format string, args ...any) {
	n.world.transcript.add(n.Name() + ": " + fmt.Sprintf(format, args...))
}

type remarksKey struct{}

// remarks are the details that a call adds to its line in the transcript.
type remarks struct {
	words []string
}

// remark adds detail to the current call's line in the transcript.
func remark(ctx context.Context) *remarks {
	if r, ok := ctx.Value(remarksKey{}).(*remarks); ok {
		return r
	}
	return &remarks{}
}

func (r *remarks) say(format string, args ...any) {
	r.words = append(r.words, fmt.Sprintf(format, args...))
}

// changes reports whether a method can change anything.
func changes(method string) bool {
	switch method {
	case "Read", "Kubeconfig", "EtcdSnapshot":
		return false // although a reader may not call them
	case "ApplyConfiguration":
		return true // a reader may, in maintenance mode
	default:
		return !mayCall(method, role.MakeSet(role.Reader))
	}
}

// noteCall adds a line for a mutating call to the transcript.
func (n *Node) noteCall(method string, roles role.Set, r *remarks, code string) {
	if changes(method) {
		words := slices.Concat([]string{method}, r.words)
		n.note("%s by %s: %s", strings.Join(words, " "), strings.Join(roles.Strings(), ","), code)
	}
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
