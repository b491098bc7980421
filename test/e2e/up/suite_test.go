// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/internal/tools/release/packaging"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/framework/workstation"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	folder      = "lab"
	secretsFile = "lab-secrets.yaml"

	timeout = 5 * time.Minute
)

// installed is the directory that make install produces.
var installed string

func TestMain(m *testing.M) { harness.Exit(run(m)) }

func run(m *testing.M) (code int, err error) {
	ctrl.SetLogger(harness.NewLogger(io.Discard))

	// The tests wait for much of their time, so more of them can run than there are cores.
	_ = flag.Set("test.parallel", "3") // The flag exists.

	dir, err := scratch.Dir("install")
	if err != nil {
		return 1, err
	}

	defer func() { err = errors.Join(err, scratch.Remove(dir)) }()

	installed = filepath.Join(dir, runtime.GOOS+"_"+runtime.GOARCH)

	if err := errors.Join(os.Chmod(dir, 0o755), workstation.Install(context.Background(), installed)); err != nil {
		return 1, err
	}

	return m.Run(), nil
}

// unpackArchive packs the installed binaries into a release archive, and returns a directory with its content. A static
// build as for a release would recompile every dependency.
func unpackArchive(t *testing.T) string {
	t.Helper()

	g := NewWithT(t)
	dir := filepath.Dir(installed)
	archive := filepath.Join(dir, "clusterctl-ichor_"+workstation.Version+"_"+filepath.Base(installed)+".tar.gz")
	unpacked := filepath.Join(dir, "unpacked")

	root, err := tools.RepositoryRoot()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(packaging.WriteArchives(dir, release.Options{Root: root, Version: workstation.Version, Output: dir})).To(Succeed())
	g.Expect(os.MkdirAll(unpacked, 0o755)).To(Succeed())
	g.Expect(exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", unpacked).Run()).To(Succeed())

	return unpacked
}

// lab is a user's workstation with simulated bare-metal hosts.
type lab struct {
	*WithT
	*workstation.Workstation

	t        *testing.T
	world    *talossim.World
	watch    *invariants.Watch
	endpoint string
	balancer *talossim.Endpoint

	// running is the last up command that was started. Its disruptions are checked, unless unchecked is set.
	running   atomic.Pointer[command]
	unchecked atomic.Bool

	// nodes holds the machines by the names of their TalosHosts.
	nodes map[string]*talossim.Node
}

// newLab boots the hosts and runs `clusterctl ichor init`. The cluster's invariants are checked until the test ends.
func newLab(t *testing.T, bin string, options talossim.Options, controlPlanes, workers int) *lab {
	t.Helper()

	l := &lab{WithT: NewWithT(t), t: t, nodes: map[string]*talossim.Node{}}
	l.SetDefaultEventuallyTimeout(timeout)
	l.SetDefaultEventuallyPollingInterval(100 * time.Millisecond)

	var err error

	l.Workstation, err = workstation.New(bin)
	l.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(l.removeHome)

	// By default, up keeps its components small at the price of CPU time.
	l.Env = tier.Pick([]string{"GOGC=300"}, nil)

	audit := &invariants.MemoryAudit{}
	options.WrapAPI = audit.Wrap

	l.world, err = talossim.New(options)
	l.Expect(err).NotTo(HaveOccurred())

	l.balancer, err = l.world.NewEndpoint("6443")
	l.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { l.Expect(errors.Join(l.balancer.Close(), l.world.Close())).To(Succeed()) })

	l.endpoint, _ = l.balancer.Address()
	l.watch = invariants.Start(t.Context(), invariants.Options{
		Nodes: l.world.Nodes, Transcript: l.world.Transcript, Bootstraps: l.world.Bootstraps, AuditLogs: l.world.AuditLogs, MemoryAudit: audit,
	})
	t.Cleanup(func() { l.Expect(l.watch.Finish()).To(Succeed()) })

	arguments := []string{"init", folder, "--vip", l.endpoint, "--kubernetes-version", "v1.35.4", "--control-plane", l.boot("cp", controlPlanes), "--worker", l.boot("worker", workers)}
	for _, node := range l.nodes {
		arguments = append(arguments, "--install-disk", site.Addresses(node)+"=/dev/vda")
	}

	l.succeeds(arguments...)

	return l
}

func (l *lab) removeHome() {
	if l.t.Failed() {
		logs, _ := filepath.Glob(l.state("logs", "ichor-*.log"))
		output, _ := exec.Command("tail", append([]string{"-n", "10"}, logs...)...).Output()
		l.t.Logf("%s", output)
	}

	l.Expect(scratch.Remove(l.Home)).To(Succeed())
}

func (l *lab) boot(role string, count int) string {
	var nodes []*talossim.Node

	for i := range count {
		name := fmt.Sprintf("%s-%s-%d", folder, role, i+1)

		options := talossim.NodeOptions{Name: name, Blank: true, Metal: true, Image: "ghcr.io/siderolabs/installer:" + site.BootTalos}
		options.Disks = []talossim.Disk{{Name: "vda", Size: 20 << 30, Serial: name + "-a"}, {Name: "vdb", Size: 50 << 30, Serial: name + "-b"}}

		node, err := l.world.Start(l.t.Context(), options, nil)
		l.Expect(err).NotTo(HaveOccurred())

		// Start returns before the node listens.
		l.Eventually(func() hosts.Mode { return talos.InspectMaintenance(l.t.Context(), site.Addresses(node)).Mode }).Should(Equal(hosts.Maintenance))
		l.requireConsent(name, node)

		l.nodes[name] = node
		nodes = append(nodes, node)
	}

	return site.Addresses(nodes...)
}

// requireConsent fails the test if a node is erased or rebooted before the running command has named it.
func (l *lab) requireConsent(name string, node *talossim.Node) {
	node.OnCall(func(_ context.Context, method string, _ any) {
		var question string

		switch blank, _ := node.Maintenance(); {
		case method == "ApplyConfiguration" && blank:
			question = `(ERASES, to install Talos|Configures the Talos that is already installed) on %s .*serial %[1]s-`
		case method == "Reset":
			question = `ERASES, to reset %s `
		case method == "Reboot", method == installMethod:
			question = `Reboots .*%s`
		default:
			return
		}

		if !l.unchecked.Load() && !regexp.MustCompile(fmt.Sprintf(question, name)).Match(l.running.Load().output.Contents()) {
			l.t.Errorf("%s received %s, which no question has named", name, method)
		}
	})
}

// state returns a path in the directory where `clusterctl ichor up` keeps its state.
func (l *lab) state(elements ...string) string {
	return filepath.Join(append([]string{l.Home, ".local", "state", "ichor", "default_" + folder + "_" + l.endpoint}, elements...)...)
}

// command is a running command of the CLI.
type command struct {
	*exec.Cmd

	output *gbytes.Buffer
	exit   chan int
}

func (l *lab) start(args ...string) *command {
	return l.launch(l.Command(l.t.Context(), args...))
}

func (l *lab) launch(cmd *exec.Cmd) *command {
	c := &command{Cmd: cmd, output: gbytes.NewBuffer(), exit: make(chan int, 1)}
	c.Stdout, c.Stderr = c.output, c.output

	l.Expect(c.Start()).To(Succeed())

	go func() {
		_ = c.Wait() // The exit code has the result.
		c.exit <- c.ProcessState.ExitCode()
	}()

	return c
}

// exits waits for a command to end with a code, and returns its output. The code of a killed command is -1.
func (l *lab) exits(c *command, code int) string {
	l.t.Helper()

	var actual int

	l.Eventually(c.exit).Should(Receive(&actual), func() string { return string(c.output.Contents()) })

	output := string(c.output.Contents())
	l.t.Logf("%s $ %s\n%s", time.Now().Format(time.TimeOnly), strings.Join(slices.DeleteFunc(slices.Clone(c.Args[1:]), isSimulatorFlag), " "), output)
	l.Expect(actual).To(Equal(code), "exit code")

	return output
}

func isSimulatorFlag(argument string) bool {
	return slices.Contains(workstation.SimulatorFlags, argument)
}

func (l *lab) succeeds(args ...string) string {
	l.t.Helper()

	return l.exits(l.start(args...), 0)
}

func (l *lab) startUp(flags ...string) *command {
	up := l.start(upArguments(flags...)...)
	l.running.Store(up)

	return up
}

func upArguments(flags ...string) []string {
	return slices.Concat([]string{"up", folder}, workstation.SimulatorFlags, flags)
}

// follow runs the command with a name that an output advises, exactly as it is printed.
func (l *lab) follow(output, name string, flags ...string) string {
	l.t.Helper()

	advice := regexp.MustCompile(`run 'clusterctl-ichor (` + name + ` [^']+)'`).FindStringSubmatch(output)
	l.Expect(advice).To(HaveLen(2), "the output advises no %s command", name)

	return l.succeeds(append(strings.Fields(advice[1]), flags...)...)
}

// up runs `clusterctl ichor up` to completion, and checks that it leaves no process behind.
func (l *lab) up(code int, flags ...string) string {
	l.t.Helper()

	output := l.exits(l.startUp(flags...), code)
	l.Expect(l.Processes()).To(BeEmpty())

	return output
}

// edit replaces text in one of the cluster's manifest files.
func (l *lab) edit(file, old, replacement string) {
	l.t.Helper()

	content, err := os.ReadFile(filepath.Join(l.Home, folder, file))
	l.Expect(err).NotTo(HaveOccurred())
	l.Expect(string(content)).To(ContainSubstring(old))
	l.write(file, strings.ReplaceAll(string(content), old, replacement))
}

func (l *lab) write(file, content string) {
	l.Expect(os.WriteFile(filepath.Join(l.Home, folder, file), []byte(content), 0o644)).To(Succeed())
}

func (l *lab) remove(file string) {
	l.Expect(os.Remove(filepath.Join(l.Home, folder, file))).To(Succeed())
}

// calls counts the calls of some methods on all nodes.
func (l *lab) calls(methods ...string) (count int) {
	for _, node := range l.nodes {
		for _, method := range methods {
			count += node.CallCount(method)
		}
	}

	return count
}

func (l *lab) changes() int { return l.calls("ApplyConfiguration", installMethod, "Reboot", "Reset") }

// installMethod is the method that installs a Talos upgrade.
const installMethod = "LifecycleService/Upgrade"

// workloadConfig reads the kubeconfig that `clusterctl ichor up` has written.
func (l *lab) workloadConfig() *rest.Config {
	config, err := clientcmd.BuildConfigFromFlags("", l.state("kubeconfig"))
	l.Expect(err).NotTo(HaveOccurred())

	config.QPS = -1

	return config
}

func (l *lab) workload() client.Client {
	c, err := client.New(l.workloadConfig(), client.Options{})
	l.Expect(err).NotTo(HaveOccurred())

	return c
}

// storedState returns the cluster's copy of the state.
func (l *lab) storedState() ([]byte, error) {
	stored := &corev1.Secret{}
	err := l.workload().Get(l.t.Context(), client.ObjectKey{Namespace: "kube-system", Name: "ichor-holder"}, stored)

	return stored.Data["state"], err
}

func (l *lab) kubernetesNodes() []corev1.Node {
	list := &corev1.NodeList{}
	l.Expect(l.workload().List(l.t.Context(), list)).To(Succeed())

	return list.Items
}
