// SPDX-License-Identifier: Apache-2.0

package prose_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestCommandsGetTheCredentialsOfTheWorkloadCluster(t *testing.T) {
	for message, want := range map[string]string{
		"check " + prose.Talosctl("192.0.2.1", "logs", "etcd"):               `check 'talosctl --talosconfig my\ lab/t logs etcd --nodes 192.0.2.1'`,
		"run in the workload cluster: kubectl drain a && kubectl uncordon a": "run in the workload cluster: kubectl --kubeconfig k drain a && kubectl --kubeconfig k uncordon a",
		"run in this management cluster: kubectl annotate":                   "run in this management cluster: kubectl annotate",
		"remove the member with talosctl":                                    "remove the member with talosctl",
	} {
		check.Equal(t, want, prose.WithCredentials(message, "my lab/t", "k"))
	}
}
