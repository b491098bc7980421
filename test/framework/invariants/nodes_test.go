// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// Only Cluster API may delete Nodes. test/integration/controlplane verifies that the user agents match the real managers.
func TestNodeDeletionByIchorIsDetected(t *testing.T) {
	line := func(verb, resource, agent string) string {
		return `{"kind":"Event","apiVersion":"audit.k8s.io/v1","verb":"` + verb + `","userAgent":"` + agent +
			`","objectRef":{"resource":"` + resource + `","name":"cp1","apiVersion":"v1"}}` + "\n"
	}

	// These user agents have the format that Cluster API's library produces: one of the core manager, and one of Ichor's manager in a test
	// binary.
	core := "capi-core-manager/v1.14.2 cluster-api-controller-manager (linux/amd64) cluster.x-k8s.io/unknown"
	inTest := "controlplane.test/unknown ichor-controlplane-manager (linux/amd64) cluster.x-k8s.io/unknown"

	tests := map[string]struct {
		log, fault, by string
	}{
		"by Cluster API":        {log: line("delete", "nodes", core), by: core},
		"by Ichor":              {log: line("delete", "nodes", "ichor-controlplane-manager/v1"), fault: "ichor-controlplane-manager/v1 deletes the Node cp1"},
		"by Ichor in a test":    {log: line("delete", "nodes", inTest), fault: inTest + " deletes the Node cp1"},
		"all of them":           {log: line("deletecollection", "nodes", "ichor-controlplane-manager/v1"), fault: "deletes the Node cp1"},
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
