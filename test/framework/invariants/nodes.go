// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

// ownAgent is a substring that only the user agents of Ichor's managers have. In requests to a workload cluster, it comes after the binary
// name, which may be the test's. The username cannot identify Ichor, because Cluster API uses the same kubeconfig.
const ownAgent = "ichor-"

// checkNodes checks the workload cluster's audit logs for Node deletions, which Ichor must leave to Cluster API.
func (w *Watch) checkNodes() error {
	if w.options.AuditLogs == nil {
		return nil
	}

	logs, err := w.options.AuditLogs()
	if err != nil {
		return fmt.Errorf("audit logs: %w", err)
	}

	for _, log := range logs {
		content, err := os.ReadFile(log)
		if os.IsNotExist(err) {
			continue // the cluster was just deleted
		}

		if err != nil {
			return fmt.Errorf("audit log: %w", err)
		}

		if err := w.readDeletions(content); err != nil {
			return fmt.Errorf("audit log %s: %w", log, err)
		}
	}

	return nil
}

// nodesDeleted is a cheap prefilter for audit lines about Node deletions.
var nodesDeleted = []byte(`"verb":"delete`)

// readDeletions parses an audit log, ignoring an incomplete last line.
func (w *Watch) readDeletions(content []byte) error {
	for line := range bytes.Lines(content[:bytes.LastIndexByte(content, '\n')+1]) {
		if !bytes.Contains(line, nodesDeleted) || !bytes.Contains(line, []byte(`"resource":"nodes"`)) {
			continue
		}

		event := auditv1.Event{}
		if err := json.Unmarshal(line, &event); err != nil {
			return err
		}

		w.mu.Lock()

		if strings.Contains(event.UserAgent, ownAgent) {
			w.fault(Nodes, "%s deletes the Node %s", event.UserAgent, event.ObjectRef.Name)
		} else {
			w.deleted[event.ObjectRef.Name] = event.UserAgent
		}

		w.mu.Unlock()
	}

	return nil
}

// NodeDeletedBy returns the user agent that deleted a Node, as of the last Check, or an empty string.
func (w *Watch) NodeDeletedBy(node string) string {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.deleted[node]
}
