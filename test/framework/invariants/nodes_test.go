// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// Cluster API, an infrastructure provider and the user may delete a Node, but Ichor may not. The invariant tells them
// apart by the user agent in the audit log. by is the agent that it must record for the deletion of cp1, and fault is
// the expected violation, if any.
func TestNodeDeletionByIchorIsDetected(t *testing.T) {
	line := func(verb, resource, agent string) string {
		return `{"kind":"Event","apiVersion":"audit.k8s.io/v1","verb":"` + verb + `","userAgent":"` + agent +
			`","objectRef":{"resource":"` + resource + `","name":"cp1","apiVersion":"v1"}}` + "\n"
	}

	// These user agents have the format that Cluster API's library produces: one of the core manager, and one of Ichor's
	// manager in a test binary.
	core := "capi-core-manager/v1.14.2 cluster-api-controller-manager (linux/amd64) cluster.x-k8s.io/unknown"
	inTest := "controlplane.test/unknown ichor-controlplane-manager (linux/amd64) cluster.x-k8s.io/unknown"

	tests := map[string]struct {
		log, fault, by string
	}{
		"by Cluster API":        {log: line("delete", "nodes", core), by: core},
		"by vSphere's provider": {log: line("delete", "nodes", "cluster-api-vsphere-manager"), by: "cluster-api-vsphere-manager"},
		"by the user":           {log: line("delete", "nodes", invariants.UserAgent), by: invariants.UserAgent},
		"by Ichor":              {log: line("delete", "nodes", inTest), by: inTest, fault: inTest + " deletes the Node cp1"},
		"by an unnamed client":  {log: line("delete", "nodes", "hosts.test/v0.0.0"), by: "hosts.test/v0.0.0", fault: "deletes the Node cp1"},
		"all of them":           {log: line("deletecollection", "nodes", inTest), by: inTest, fault: "deletes the Node cp1"},
		"Longhorn's":            {log: strings.Replace(line("delete", "nodes", inTest), `"name"`, `"apiGroup":"longhorn.io","name"`, 1)},
		"something else":        {log: line("delete", "pods", "ichor-controlplane-manager/v1")},
		"read":                  {log: line("get", "nodes", "ichor-controlplane-manager/v1")},
		"still being written":   {log: line("get", "nodes", "x") + `{"verb":"delete","resource":"nodes"`},
		"nothing was ever done": {log: ""},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			log := filepath.Join(t.TempDir(), "cp1.log")
			g.Expect(os.WriteFile(log, []byte(test.log), 0o600)).To(Succeed())

			watch := startWithoutNodes(t, "", 0, invariants.Options{
				AuditLogs: func() ([]string, error) { return []string{log, log + ".gone"}, nil },
			})

			g.Expect(brokenOf(t, watch.Check(t.Context()))).To(violating(invariants.Nodes, test.fault))
			g.Expect(watch.NodeDeletedBy("cp1")).To(Equal(test.by))
		})
	}
}

// Deleting a Node is a violation unless its host has been reset, as that of cp3 has. An etcd restore may also delete a
// Node whose host no longer exists. The helper deleteNode sends the request with a user agent, and returns the
// violation.
func TestIchorMayDeleteANodeOnlyWhileItsHostIsReset(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")
	audit := &invariants.MemoryAudit{}
	c.watch = invariants.Start(t.Context(), invariants.Options{Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps, MemoryAudit: audit})
	t.Cleanup(c.watch.Stop)
	c.Expect(c.broken()).To(BeEmpty())

	host := c.Nodes()[2]
	deleteNode := func(name, agent string) string {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodDelete, "/api/v1/nodes/"+name, http.NoBody)
		request.Header.Set("User-Agent", agent)
		audit.Wrap(c.Nodes()[0], http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), request)

		return c.broken()[invariants.Nodes]
	}

	talos, err := c.of.Client(t.Context(), host, role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.Reset(t.Context(), false, true)).To(Succeed())
	c.Expect(talos.Close()).To(Succeed())

	c.Expect(deleteNode("cp3", "")).To(BeEmpty())
	c.Expect(deleteNode("gone", "ichor-etcd-restore")).To(BeEmpty())
	c.Expect(deleteNode("cp1", "ichor-etcd-restore")).To(ContainSubstring("deletes the Node cp1"))
	c.Expect(deleteNode("cp2", "")).To(ContainSubstring("deletes the Node cp2, whose host has not been reset"))
}
