// SPDX-License-Identifier: Apache-2.0

package prose_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// WithCredentials adds the talosconfig ("my lab/t", escaped for a shell) and the kubeconfig ("k") to the commands in a
// message. It skips commands for the management cluster, and a mere mention of talosctl.
func TestCommandsGetTheCredentialsOfTheWorkloadCluster(t *testing.T) {
	for message, want := range map[string]string{
		"check " + prose.Talosctl("192.0.2.1", "logs", "etcd"):               `check 'talosctl --talosconfig my\ lab/t logs etcd --nodes 192.0.2.1'`,
		"run in the workload cluster: kubectl drain a && kubectl uncordon a": "run in the workload cluster: kubectl --kubeconfig k drain a && kubectl --kubeconfig k uncordon a",
		"run in this management cluster: kubectl annotate":                   "run in this management cluster: kubectl annotate",
		"remove the member with talosctl":                                    "remove the member with talosctl",
	} {
		t.Run(message, func(t *testing.T) {
			check.Equal(t, want, prose.WithCredentials(message, "my lab/t", "k"))
		})
	}
}

// A command in a message must work when pasted. ForCluster adds --namespace and --cluster without repeating flags that
// the command has. WithFlags adds the user's own flags, and --dir replaces both of the others.
func TestCommandsNameTheirClusterOnce(t *testing.T) {
	g := NewWithT(t)
	message := "run " + prose.Command("retry", "it's") + ", or " + prose.Command("etcd", "list", "--cluster", "c", "-n", "team")
	named := prose.ForCluster(message, "team", "c")

	g.Expect(named).To(Equal(`run 'clusterctl ichor retry it\'s --namespace team --cluster c', or 'clusterctl ichor etcd list --namespace team --cluster c'`))
	g.Expect(prose.ForCluster(named, "team", "c")).To(Equal(named))
	g.Expect(prose.ForCluster(message, "team", "")).To(HaveSuffix("'clusterctl ichor etcd list --cluster c --namespace team'"))
	g.Expect(prose.WithFlags(named, "--context", "a b", "--namespace", "team")).To(HaveSuffix(`'clusterctl-ichor etcd list --cluster c --context a\ b --namespace team'`))
	g.Expect(prose.WithFlags(named, "--dir", "lab")).To(HaveSuffix("'clusterctl-ichor etcd list --dir lab'"))
	g.Expect(prose.PlanOf("team", "c")).To(Equal("'clusterctl ichor plan --namespace team --cluster c'"))
	g.Expect(prose.PlanOf("team", "c", "d")).To(Equal("'clusterctl ichor plan --namespace team'"))
}
