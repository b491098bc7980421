// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The tests of this file replace the manager that all tests share, so they are not parallel.

var (
	stepPattern      = regexp.MustCompile(`\\"step\\":\\"(\w+)`)
	componentPattern = regexp.MustCompile(`\\"component\\":\\"([\w-]+)`)
)

// transition names the operation step that an API request records: "cp Drain", "worker kubelet Apply", "worker end" or "lease".
func transition(request scenario.Request) string {
	name := "worker "
	body := request.Body
	if strings.HasPrefix(request.Name, "cp-") {
		name = "cp "
	}

	if component := componentPattern.FindSubmatch(body); component != nil {
		name += string(component[1]) + " "
	}

	switch step := stepPattern.FindSubmatch(body); {
	case bytes.Contains(body, []byte("-disruption-lease")):
		return "lease"
	case !strings.HasPrefix(request.Resource, "machines"):
		return ""
	case bytes.Contains(body, []byte(`/operation":null`)):
		return name + "end"
	case step != nil:
		return name + string(step[1])
	default:
		return ""
	}
}

// killAtEachStep kills the manager the first time that it records each operation step, before it sees the response. At
// the install step, the kill happens while the installer runs. It returns the steps once done returns true.
func (c *cluster) killAtEachStep(start func(), done func() bool, restarted func()) []string {
	var (
		mu    sync.Mutex
		steps []string
	)

	isNew := func(step string) bool {
		mu.Lock()
		defer mu.Unlock()

		if step == "" || slices.Contains(steps, step) {
			return false
		}

		steps = append(steps, step)

		return true
	}

	manager := c.Intercept(installation.ControlPlane, func(request scenario.Request) scenario.Fate {
		if step := transition(request); request.Stored() && !strings.HasSuffix(step, "Install") && isNew(step) {
			return scenario.Kill
		}

		return scenario.Pass
	})
	defer manager.Release()

	for _, name := range c.all() {
		c.Node(name).SetFaults(talossim.Faults{InstallTakes: 2 * time.Second})
		c.Node(name).OnCall(func(_ context.Context, method string, _ any) {
			if method == "LifecycleService/Upgrade" && isNew(name[:1]+" Install") {
				manager.Kill()
			}
		})
	}

	restarted()
	start()

	for {
		c.eventually(func(g Gomega) { g.Expect(manager.Dead() || done()).To(BeTrue()) })

		if !manager.Dead() {
			return steps
		}

		manager.Restart()
		restarted()
	}
}

// upgradedOnce checks that each node was installed and rebooted exactly once.
func (c *cluster) upgradedOnce(names ...string) {
	c.upgraded(talos114, names...)
	c.Expect(c.changes()).To(ConsistOf(each(names, "Reboot")))

	for _, name := range names {
		c.Expect(c.installs(name)).To(Equal(1), name)
		c.Expect(c.Node(name).Boots()).To(Equal(2), name)
	}
}

func TestTwoManagersUpgradeEachNodeOnce(t *testing.T) {
	tier.OnlyLong(t) // CI has the story of the same name. This form serves make test-race-operations.

	c := newCluster(t, shape{controlPlanes: 3, workers: 2})

	stop, err := c.StartSecondManager(c.Ctx, installation.ControlPlane)
	c.Expect(err).NotTo(HaveOccurred())

	defer func() {
		c.Restart(installation.ControlPlane) // takes the webhooks back
		c.Expect(stop()).To(Succeed())
	}()

	c.Step("upgrade", func() {
		c.setVersion(talos114)
		c.upgradedOnce(c.all()...)
	})
}

func TestMoveDuringAnInstallDoesNotRepeatTheUpgrade(t *testing.T) {
	tier.OnlyLong(t) // CI has the story install-loses-its-stream, and TestLastGoodConfigBelongsToItsMachine.
	tier.OnlyReal(t)

	c := newCluster(t, shape{workers: 2})
	c.first("w1")

	target, err := stage.Start(context.WithoutCancel(c.Ctx), stage.Options{Farm: suite.Farm})
	c.Expect(err).NotTo(HaveOccurred())

	defer func() { c.Expect(target.Stop()).To(Succeed()) }()

	c.Create(c.patch("sysctl", `{kind: Config, config: {machine: {sysctls: {vm.max_map_count: "262145"}}}}`))
	c.configured(ContainSubstring("262145"), c.all()...)
	c.changes()

	c.upgradeUntilInstalling("w1")

	lastGood := c.lastGoodConfig("w1")
	ended := c.StartMove(target)
	c.Plans(controlplanev1.PlanPausedReason)
	c.Consistently(ended).WithTimeout(3*time.Second).ShouldNot(Receive(), "clusterctl waits for the installer")
	c.Node("w1").SetFaults(talossim.Faults{})
	c.Expect(<-ended).To(Succeed())

	moved := *c
	moved.Scenario = c.At(target)
	moved.Expect(lastGood != "" && moved.lastGoodConfig("w1") == lastGood).To(BeTrue(), "the last good config has moved")
	moved.upgradedOnce(c.workers...)
}

// provideInClusterConfig points the manager's own kubeconfig at the workload cluster. This replaces the service account
// files, from which the ClusterCache of a self-hosted manager takes the API server's host and CA.
func (c *cluster) provideInClusterConfig() {
	config, err := stage.KubernetesConfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
	c.Expect(err).NotTo(HaveOccurred())

	dir := c.t.TempDir()
	c.Expect(os.WriteFile(dir+"/ca.crt", config.CAData, 0o600)).To(Succeed())
	c.Expect(clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{"self": {Server: config.Host, CertificateAuthority: dir + "/ca.crt"}},
		Contexts: map[string]*clientcmdapi.Context{"self": {Cluster: "self"}}, CurrentContext: "self",
	}, dir+"/kubeconfig")).To(Succeed())
	c.t.Setenv("KUBECONFIG", dir+"/kubeconfig")
}

// The manager runs in a pod on w1, so that node is upgraded last, and its drain evicts the manager. The next manager,
// on w2, must finish the upgrade without repeating it. runOn creates a pod on a node and restarts the manager as that
// pod.
func TestManagerEvictedByItsOwnDrainResumesTheUpgrade(t *testing.T) {
	tier.OnlyLong(t) // CI has the story manager-runs-on-a-worker.

	c := newCluster(t, shape{workers: 2, full: true})
	c.provideInClusterConfig()

	runOn := func(node string) *corev1.Pod {
		pod := c.addPod("manager-"+node, node)
		t.Setenv("POD_NAMESPACE", pod.Namespace)
		t.Setenv("POD_NAME", pod.Name)
		t.Setenv("POD_UID", string(pod.UID))
		c.Restart(installation.ControlPlane)

		return pod
	}

	pod := runOn("w1")
	c.Node("w1").SetFaults(talossim.Faults{PodsLinger: true})
	c.upgradeWorkers()
	c.eventually(func(g Gomega) {
		g.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod)).To(Succeed())
		g.Expect(pod.DeletionTimestamp).NotTo(BeNil())
	})
	c.Expect(c.Node("w2").Version()).To(Equal(talos114), "the manager's node goes last")

	runOn("w2")
	c.Node("w1").SetFaults(talossim.Faults{})
	c.upgradedOnce(c.workers...)
	c.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod)).To(Satisfy(apierrors.IsNotFound))
}
