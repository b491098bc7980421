// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/etcdbackup"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// closedPort returns a loopback address that refuses connections.
func closedPort() string {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()

	return server.Listener.Addr().String()
}

// If the API server refuses the connection, a command cannot run and exits with ExitUsage, so that scripts do not
// mistake it for a finding. The storage check has its own code for an unknown result.
func TestUnreachableAPIServerYieldsTheExpectedExitCodes(t *testing.T) {
	const kubeconfig = `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}],
clusters: [{name: c, cluster: {server: "http://%s"}}]}`

	t.Chdir(t.TempDir())

	g := NewWithT(t)
	g.Expect(os.WriteFile("kubeconfig", fmt.Appendf(nil, kubeconfig, closedPort()), 0o600)).To(Succeed())

	for command, want := range map[string]int{
		"validate": ExitUsage, "render": ExitUsage, "explain --machine w": ExitUsage, "images": ExitUsage, "diff -o markdown": ExitUsage,
		"plan": ExitUsage, "plan --watch": ExitUsage, "etcd snapshot db": ExitUsage, "etcd restore db": ExitUsage, "uninstall-hooks": ExitUsage,
		"history": ExitUsage, "support": ExitUsage, "storage check --node w --for reboot": ExitUnknown,
	} {
		t.Run(command, func(t *testing.T) {
			g := NewWithT(t)

			out, errOut := exits(g, want, strings.Fields(command+" --kubeconfig kubeconfig")...)
			g.Expect(out+errOut).To(ContainSubstring("connection refused"), command)
		})
	}
}

// The manifests configure a registry mirror at a closed local port. For images --check that is a finding, not a failure
// to run. The cut drops the mirror's own entry, which needs a Secret.
func TestUnreachableRegistryMirrorYieldsTheExpectedExitCode(t *testing.T) {
	g := NewWithT(t)
	manifests, _, _ := strings.Cut(mirroredCluster, `  - {host: "%[1]s"`)

	out, _ := exits(g, ExitFindings, "images", "--check", "-f", tempFile(t, fmt.Sprintf(manifests, closedPort())))
	g.Expect(out).To(ContainSubstring("cannot be queried"))
}

// If a node is unreachable, init and an etcd snapshot cannot run, so they exit with ExitUsage. A comparison with the
// nodes reports the node as a finding and exits with ExitFindings.
func TestUnreachableTalosNodeYieldsTheExpectedExitCodes(t *testing.T) {
	g := NewWithT(t)

	poweredOff, err := talossim.ForTest(t, talossim.Options{}).NewNode(talossim.NodeOptions{Name: "cp"})
	g.Expect(err).NotTo(HaveOccurred())

	_, errOut := exits(g, ExitUsage, "init", "lab", "--control-plane", poweredOff.Address(), "--output-dir", t.TempDir())
	g.Expect(errOut).To(ContainSubstring("host " + poweredOff.Address()))

	machine := newControlPlaneMachine("cp")
	machine.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: poweredOff.Address()}}
	c, cluster := newManagementCluster(g, newSimulatedCluster(g).Bundle(), machine)

	found := analysis.NewFindings(&manifest.Set{Machines: []*clusterv1.Machine{machine}})
	subject := &inventory.Subject{Ref: manifest.Ref{Kind: "Machine", Namespace: "team", Name: "cp"}, Cluster: cluster, TalosConfig: &bootstrapv1.TalosConfig{}}
	streams, _, _, messages := genericiooptions.NewTestIOStreams()

	g.Expect(analysis.CompareWithNodes(t.Context(), c, []*inventory.Subject{subject}, found)).To(BeEmpty())
	g.Expect(exitCode((&input.Options{IOStreams: streams}).PrintFindings(found))).To(Equal(ExitFindings))
	g.Expect(messages.String()).To(ContainSubstring(poweredOff.Address()))

	etcd := &etcdbackup.Etcd{Client: c, Cluster: cluster, Out: io.Discard}

	err = etcd.Snapshot(t.Context(), filepath.Join(t.TempDir(), "db"))
	g.Expect(err).To(MatchError(ContainSubstring("no healthy etcd member is reachable")))
	g.Expect(exitCode(err)).To(Equal(ExitUsage))
}
