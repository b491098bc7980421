// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The user agents of those who may delete any Node. Every other client counts as Ichor's, because not all of those name
// themselves. The username cannot tell them apart: all use the same kubeconfig.
const (
	// UserAgent marks the requests that a test makes as a user.
	UserAgent = "test-user"

	clusterAPIAgent = "cluster-api-controller-manager"

	// vSphereAgent deletes the Node of a VM that it has destroyed. Source: cluster-api-provider-vsphere, vmReconciler.deleteNode.
	vSphereAgent = "cluster-api-vsphere-manager"
)

// restoreAgent is the etcd restore command. A snapshot brings back Nodes whose machines no longer exist.
const restoreAgent = "ichor-etcd-restore"

// deletion is a request to delete a Node, or all Nodes if the name is empty.
type deletion struct {
	node, agent string
	time        time.Time
}

func (d deletion) byIchor() bool {
	return d.agent != UserAgent && !strings.Contains(d.agent, clusterAPIAgent) && !strings.Contains(d.agent, vSphereAgent)
}

// MemoryAudit takes the place of an audit log for the API servers in memory. The zero value is ready, and serves any
// number of clusters.
type MemoryAudit struct {
	mu        sync.Mutex
	deletions map[*talossim.Node][]deletion
}

// Wrap is the value for talossim.Options.WrapAPI.
func (a *MemoryAudit) Wrap(server *talossim.Node, api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name, ofNodes := strings.CutPrefix(r.URL.Path, "/api/v1/nodes"); ofNodes && r.Method == http.MethodDelete {
			a.add(server, deletion{node: strings.TrimPrefix(name, "/"), agent: r.UserAgent(), time: time.Now()})
		}

		api.ServeHTTP(w, r)
	})
}

func (a *MemoryAudit) add(server *talossim.Node, d deletion) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.deletions == nil {
		a.deletions = map[*talossim.Node][]deletion{}
	}

	a.deletions[server] = append(a.deletions[server], d)
}

func (a *MemoryAudit) read(server *talossim.Node) []deletion {
	a.mu.Lock()
	defer a.mu.Unlock()

	return slices.Clone(a.deletions[server])
}

// configCall is a Talos call that gives a host a config, or wipes it.
type configCall struct {
	time  time.Time
	wipes bool
}

func (w *Watch) seeConfigCall(node *talossim.Node, method string) {
	if method != "Reset" && method != "ApplyConfiguration" {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.configCalls[node] = append(w.configCalls[node], configCall{time: time.Now(), wipes: method == "Reset"})
}

// hostWasBlank reports whether a Node's host had been reset and not configured again. The caller holds the lock.
func (w *Watch) hostWasBlank(d deletion) bool {
	for node, calls := range w.configCalls {
		earlier := slices.DeleteFunc(slices.Clone(calls), func(call configCall) bool { return call.time.After(d.time) })

		if node.Name() == d.node && node.CallCount("Reset") > 0 && len(earlier) > 0 {
			return earlier[len(earlier)-1].wipes
		}
	}

	return false
}

// checkNodes checks every deletion of a Node that the cluster's API servers have received.
func (w *Watch) checkNodes() error {
	deletions, err := w.loggedDeletions()
	if err != nil {
		return err
	}

	machines := w.options.Nodes()

	w.mu.Lock()
	defer w.mu.Unlock()

	for server := range w.observed {
		if w.options.MemoryAudit != nil {
			deletions = append(deletions, w.options.MemoryAudit.read(server)...)
		}
	}

	for _, d := range deletions {
		w.deleted[d.node] = d.agent

		running := slices.ContainsFunc(machines, func(machine *talossim.Node) bool { return machine.RunsNode(d.node) })
		onlyInSnapshot := d.agent == restoreAgent && d.node != "" && !running

		if d.byIchor() && !w.hostWasBlank(d) && !onlyInSnapshot {
			w.fault(Nodes, "%s deletes the Node %s, whose host has not been reset", d.agent, d.node)
		}
	}

	return nil
}

func (w *Watch) loggedDeletions() (all []deletion, _ error) {
	if w.options.AuditLogs == nil {
		return nil, nil
	}

	logs, err := w.options.AuditLogs()
	if err != nil {
		return nil, fmt.Errorf("audit logs: %w", err)
	}

	for _, log := range logs {
		content, err := os.ReadFile(log)
		if os.IsNotExist(err) {
			continue // the cluster was just deleted
		}

		if err != nil {
			return nil, fmt.Errorf("audit log: %w", err)
		}

		deletions, err := parseDeletions(content)
		if err != nil {
			return nil, fmt.Errorf("audit log %s: %w", log, err)
		}

		all = append(all, deletions...)
	}

	return all, nil
}

// parseDeletions reads an audit log, ignoring an incomplete last line.
func parseDeletions(content []byte) (deletions []deletion, _ error) {
	for line := range bytes.Lines(content[:bytes.LastIndexByte(content, '\n')+1]) {
		if !bytes.Contains(line, []byte(`"verb":"delete`)) || !bytes.Contains(line, []byte(`"resource":"nodes"`)) {
			continue
		}

		event := auditv1.Event{}
		if err := json.Unmarshal(line, &event); err != nil {
			return nil, err
		}

		// Longhorn has a resource of the same name.
		if event.ObjectRef.APIGroup == "" {
			deletions = append(deletions, deletion{node: event.ObjectRef.Name, agent: event.UserAgent, time: event.RequestReceivedTimestamp.Time})
		}
	}

	return deletions, nil
}

// NodeDeletedBy returns the user agent that deleted a Node, as of the last Check, or an empty string.
func (w *Watch) NodeDeletedBy(node string) string {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.deleted[node]
}
