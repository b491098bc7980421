// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

const nextTalos = "v1.14.1"

// up --watch creates a cluster from a folder, and keeps its state private and locked against a second run. Other
// commands work while it runs, and the cluster finally takes over its own management. The test is not parallel, because
// its real API servers use both cores of a small host.
func TestUpCreatesAClusterThatBecomesSelfHosted(t *testing.T) {
	l := newFullLab(t)

	watch := l.startUp("--yes", "--watch")
	l.Eventually(watch.output).Should(gbytes.Say("All nodes are up to date"))
	l.Expect(l.kubernetesNodes()).To(HaveLen(len(l.nodes)))
	l.Expect(os.Stat(l.state())).To(HaveField("Mode()", os.ModeDir|0o700))
	l.Expect(os.Stat(l.state("talosconfig"))).To(HaveField("Mode()", os.FileMode(0o600)))

	l.becomesAvailable()
	l.listensOnlyOnLoopback()
	l.Expect(l.exits(l.startUp(), 2)).To(ContainSubstring("is in use by 'up' in process %d", watch.Process.Pid))
	l.refusesAnotherComputer()
	l.Expect(l.succeeds("plan", "--dir", folder)).To(l.allUpToDate())
	l.Expect(l.succeeds("support", "--dir", folder)).To(ContainSubstring("Entries in its missing.txt: 0."), "it finds every log")
	l.succeeds("etcd", "snapshot", "--dir", folder, "snapshot")

	l.movesIntoItself(watch)
	l.Expect(l.watch.Check(t.Context())).To(Succeed())
}

// newFullLab returns hosts with real etcd members and API servers. In the long form, the CLI comes from a release
// archive, and has already created and upgraded the cluster. CI has TestArchiveHasTheCLIWithItsComponentsAndAChecksum,
// and upgrades the cluster of TestUpAppliesEditsToTheManifestFolder.
func newFullLab(t *testing.T) *lab {
	t.Helper()

	if !tier.Long {
		return newLab(t, installed, talossim.Options{Full: true}, 1, 1)
	}

	l := newLab(t, unpackArchive(t), talossim.Options{Full: true}, 3, 1)
	l.up(0, "--yes")
	l.upgradesAlthoughKilled()

	return l
}

func (l *lab) becomesAvailable() {
	config, err := clientcmd.BuildConfigFromFlags("", l.state("management.kubeconfig"))
	l.Expect(err).NotTo(HaveOccurred())

	c, err := client.New(config, client.Options{Scheme: input.NewScheme()})
	l.Expect(err).NotTo(HaveOccurred())

	l.Eventually(func() (*metav1.Condition, error) {
		cluster := &clusterv1.Cluster{}
		err := c.Get(l.t.Context(), client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "lab"}, cluster)

		return conditions.Get(cluster, clusterv1.AvailableCondition), err
	}).Should(HaveField("Status", metav1.ConditionTrue))
}

func (l *lab) allUpToDate() OmegaMatcher {
	return ContainSubstring("%d of %[1]d nodes are up to date", len(l.nodes))
}

func (l *lab) upgradesAlthoughKilled() {
	l.edit("cluster.yaml", "version: "+site.BootTalos, "version: "+nextTalos)

	// CI has TestDisruptiveChangesNeedConfirmation, and declines other disruptions in TestUpRejectsBadInputAndRecoversFromLostState.
	if tier.Long {
		l.Expect(l.up(2)).To(And(ContainSubstring("Reboots lab-cp-1, lab-cp-2, lab-cp-3, lab-worker-1"), ContainSubstring("--yes")))
		l.Expect(l.calls(installMethod)).To(BeZero())
	}

	l.killAt(installMethod, "lab-cp-1", "lab-cp-2", "lab-cp-3")

	// CI has TestManagerKilledAtEachStepUpgradesEachNodeOnce.
	if tier.Long {
		l.killAt("Reboot", "lab-cp-1", "lab-cp-2", "lab-cp-3")
		l.killAt("Reboot", "lab-worker-1")
	}

	// The computer is lost with its state, and another one has only the folder and the secrets file.
	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(0, "--yes")).To(And(ContainSubstring("That run was killed"), ContainSubstring("Continuing from the state"), Not(ContainSubstring("elsewhere"))))

	for name, node := range l.nodes {
		l.Expect(node.Version()).To(Equal(nextTalos), name)
		l.Expect(node.CallCount("Reset")).To(BeZero(), name)
	}

	l.Expect(l.kubernetesNodes()).To(HaveEach(HaveField("Spec.Unschedulable", false)))
}

func (l *lab) refusesAnotherComputer() {
	l.Eventually(l.storedState).ShouldNot(BeEmpty())

	other := l.Command(l.t.Context(), upArguments("--yes")...)
	other.Env = append(other.Env, "XDG_STATE_HOME="+filepath.Join(l.Home, "other"))

	l.Expect(l.exits(l.launch(other), 2)).To(And(ContainSubstring("Cluster lab is in use by up on"), Not(ContainSubstring(starting))))
}

// killAt runs `clusterctl ichor up`, and kills it when one of the nodes receives the given call.
func (l *lab) killAt(method string, nodes ...string) {
	l.killRunAt(l.startUp("--yes"), method, nodes...)
}

func (l *lab) killRunAt(up *command, method string, nodes ...string) {
	var killed atomic.Bool

	for _, name := range nodes {
		l.nodes[name].OnCall(func(_ context.Context, called string, _ any) {
			if called == method && killed.CompareAndSwap(false, true) {
				_ = up.Process.Kill() // exits checks the result.
			}
		})
	}

	l.exits(up, -1)
	l.Eventually(l.Processes).Should(BeEmpty())
}

// listensOnlyOnLoopback checks that all listeners are on loopback, and that none serves a client without a certificate.
func (l *lab) listensOnlyOnLoopback() {
	const loopback = "0100007F"

	anonymous := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: time.Minute}
	listeners := l.listeners()

	l.Expect(listeners).To(HaveLen(7), "two of etcd, the API server, three webhook servers of managers, and the consent webhook")

	for _, listener := range listeners {
		address, hexPort, _ := strings.Cut(listener, ":")
		l.Expect(address).To(Equal(loopback))

		port, err := strconv.ParseInt(hexPort, 16, 0)
		l.Expect(err).NotTo(HaveOccurred())

		if response, err := anonymous.Get("https://" + management.Address(int(port)) + "/version"); err == nil {
			l.Expect(response).To(HaveHTTPStatus(http.StatusUnauthorized))
			l.Expect(response.Body.Close()).To(Succeed())
		}
	}
}

// listeners returns the addresses of the user's listening TCP sockets, as /proc formats them.
func (l *lab) listeners() (addresses []string) {
	const (
		addressColumn, stateColumn, inodeColumn = 1, 3, 9
		listening                               = "0A"
	)

	pids, err := l.Processes()
	l.Expect(err).NotTo(HaveOccurred())

	sockets := map[string]bool{}

	for _, pid := range pids {
		descriptors, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
		for _, descriptor := range descriptors {
			target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%s", pid, descriptor.Name()))
			sockets[target] = true
		}
	}

	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		content, _ := os.ReadFile(table) // IPv6 may be disabled.

		for line := range strings.Lines(string(content)) {
			if columns := strings.Fields(line); columns[stateColumn] == listening && sockets["socket:["+columns[inodeColumn]+"]"] {
				addresses = append(addresses, columns[addressColumn])
			}
		}
	}

	return addresses
}

func (l *lab) movesIntoItself(watch *command) {
	ctx := l.t.Context()
	before := l.changes()

	itself, err := stage.Start(context.WithoutCancel(ctx), stage.Options{Hosts: true, Existing: l.workloadConfig()})
	l.Expect(err).NotTo(HaveOccurred())

	defer func() { l.Expect(itself.Stop()).To(Succeed()) }()

	l.Expect(installation.LabelCRDs(ctx, itself.ManagementCluster.Client())).To(Succeed())

	move, err := tools.ClusterctlCommand(ctx, l.t.TempDir(), "move", "--kubeconfig", l.state("management.kubeconfig"), "--to-kubeconfig", itself.KubeconfigPath())
	l.Expect(err).NotTo(HaveOccurred())

	output, err := move.CombinedOutput()
	l.Expect(err).NotTo(HaveOccurred(), "%s", output)

	l.Eventually(watch.output).Should(gbytes.Say("The Cluster was moved"))
	l.Expect(watch.Process.Signal(syscall.SIGINT)).To(Succeed())
	l.exits(watch, 0)
	l.Expect(l.up(1, "--yes")).To(ContainSubstring("was moved to another management cluster"))

	l.Eventually(func(g Gomega) {
		plan, _ := site.CLI("plan", "--kubeconfig", itself.KubeconfigPath())
		g.Expect(plan).To(l.allUpToDate())

		hosts := &infrastructurev1.TalosHostList{}
		g.Expect(itself.Client.List(ctx, hosts)).To(Succeed())
		g.Expect(hosts.Items).To(And(HaveLen(len(l.nodes)), HaveEach(HaveField("Status.Phase", infrastructurev1.HostProvisioned))))
	}).Should(Succeed())

	// The new holder has recorded itself, and keeps a computer without a state out too.
	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(2, "--yes")).To(And(ContainSubstring(`is managed by "the management cluster`), ContainSubstring("--take-over")))
	l.Expect(l.changes()).To(Equal(before))
}
