// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"encoding/base64"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/framework/webui"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	oldTalos, newTalos = "v1.14.1", "v1.14.2"
	registryPassword   = "Vt7pQ2mZ9xL4bN8cR1sK"
)

var (
	suite   *scenario.Suite
	workers = []string{"db-1", "db-2", "web-1"}
)

func TestMain(m *testing.M) { scenario.Main(m, &suite, stage.Options{}) }

// world is a cluster with real etcd and API servers, the simulated Longhorn, and a ui command with full access.
type world struct {
	*scenario.Scenario

	longhorn      *scenario.Longhorn
	controlPlanes []string

	ui *webui.Client

	// cluster is the path of the Cluster's page.
	cluster string
}

// The web UI runs against one simulated cluster. Its steps run in order, and each checks what the pages show in the
// situation that it names. At the end, no response may have contained one of the cluster's secrets.
func TestUIFollowsALiveClusterAndReportsFailures(t *testing.T) {
	w := newWorld(t)

	for _, step := range []struct {
		name string
		run  func(*world, *testing.T)
	}{
		{"browser follows an upgrade", (*world).followUpgrade},
		{"machine", (*world).showMachine},
		{"missing permissions", (*world).lackPermissions},
		{"lost watch", (*world).loseWatch},
		{"no secrets", (*world).hideSecrets},
		{"unreachable workload cluster", (*world).loseWorkloadCluster},
	} {
		t.Run(step.name, func(t *testing.T) {
			own := *w
			own.Scenario = w.For(t)
			step.run(&own, t)
		})
	}

	w.Expect(w.ui.Leaked(w.secrets()...)).To(BeEmpty())
}

func newWorld(t *testing.T) *world {
	t.Helper()

	w := &world{Scenario: suite.New(t)}
	w.cluster = "/clusters/" + w.Namespace + "/" + scenario.Cluster

	// Start the UI early, because its pages must also work while the cluster is being created.
	w.ui = webui.Start(t, "--kubeconfig", w.KubeconfigPath(), "-n", w.Namespace)

	controlPlanes := tier.Pick(1, 3)
	w.create(t.TempDir(), controlPlanes)
	w.Eventually(w.ui.Crawl).Should(ContainElement(w.cluster + "/machines/db-1"))

	for _, machine := range w.Settled(controlPlanes) {
		w.controlPlanes = append(w.controlPlanes, machine.Name)
	}

	w.Eventually(w.panel).WithArguments(w.ui, "/", "clusters").Should(ContainSubstring("All nodes are up to date"))
	w.Eventually(w.panel).WithArguments(w.ui, w.cluster+"/storage", "verdicts").Should(ContainSubstring("Longhorn is not installed"))
	w.showsLocalVolume()
	w.installLonghorn(t)

	return w
}

func (w *world) create(snapshots string, controlPlanes int) {
	sim := builder.Sim{Fidelity: infrav1.FidelityFull, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + oldTalos}}
	pool := func(name string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"pool": name}}
	}

	storage := scenario.LonghornStorage()
	storage.Spec.MachineSelector = pool("db")

	w.Create(
		builder.These{storage, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, StringData: map[string]string{"password": registryPassword}}},
		builder.Patch(scenario.Cluster, "tuning", builder.Sysctl("vm.swappiness", "30")),
		builder.Cluster(scenario.Cluster).On(sim).Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
			spec.Talos.Version = oldTalos
			spec.Registries = []bootstrapv1.Registry{{Host: "registry.example.com", Username: "me", AuthSecretRef: &corev1.LocalObjectReference{Name: "registry"}}}
		}).ControlPlane(builder.ControlPlane(scenario.Cluster, "cp", int32(controlPlanes)).On(sim).With(func(tcp *controlplanev1.TalosControlPlane) {
			operations := &tcp.Spec.NodeOperations
			operations.Pools = []controlplanev1.NodeOperationsPool{{Name: "web", MachineSelector: pool("web")}, {Name: "db", MachineSelector: pool("db")}}
			operations.Order.Pools = []string{"db", "web"}
			operations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Schedule: "0 0 29 2 *", Directory: snapshots}
		})),
	)

	// Ichor upgrades the newest Machine first, and breaks ties by name. Both rules must give the same order.
	for _, name := range slices.Backward(workers) {
		w.Create(builder.Machine(scenario.Cluster, name).On(sim).Label("pool", strings.Split(name, "-")[0]))
	}
}

// showsLocalVolume checks that a cluster without Longhorn is not shown as safe.
func (w *world) showsLocalVolume() {
	volume, claim := storagetest.LocalVolume("cache", "db-1")
	w.Expect(errors.Join(w.Workload().Create(w.Ctx, volume), w.Workload().Create(w.Ctx, claim))).To(Succeed())
	w.Eventually(w.panel).WithArguments(w.ui, w.cluster+"/storage", "verdicts").Should(MatchRegexp(`db-1 Ready – Safe Blocked .*claim default/cache`))
	w.Expect(errors.Join(w.Workload().Delete(w.Ctx, claim), w.Workload().Delete(w.Ctx, volume))).To(Succeed())
}

func (w *world) installLonghorn(t *testing.T) {
	t.Helper()

	w.longhorn = w.StartLonghorn(nil, slices.Concat(workers, w.controlPlanes)...)
	t.Cleanup(func() { _ = w.longhorn.Stop() })

	w.Expect(w.longhorn.Create(w.Ctx, longhornsim.NewVolume("pvc-orders").Size(256<<20, 64<<20).On(workers...).Claim(metav1.NamespaceDefault, "orders"))).To(Succeed())
	w.Eventually(func() (*corev1.Pod, error) {
		return w.longhorn.Workload(w.Ctx, metav1.NamespaceDefault, "orders", w.controlPlanes[0], "orders")
	}).ShouldNot(BeNil())
	w.Eventually(w.panel).WithArguments(w.ui, w.cluster+"/storage", "volumes").Should(ContainSubstring("default/orders pvc-orders Healthy 3 of 3, attached"))
}

func (w *world) panel(ui *webui.Client, path, id string) (string, error) {
	page, err := ui.Get(path)

	return page.Panel(id), err
}

// shows waits until a panel matches a regular expression.
func (w *world) shows(t *testing.T, ui *webui.Client, path, id, pattern string) {
	t.Helper()
	w.Eventually(w.panel).WithTimeout(*waitTimeout).WithArguments(ui, path, id).Should(MatchRegexp(pattern))
}

// stallRebuilds reports a failure to the running subtest, unlike Longhorn.StallRebuilds.
func (w *world) stallRebuilds(stall bool) {
	w.Expect(w.longhorn.SetFaults(w.Ctx, func(f *model.Faults) { f.RebuildStalls["*"] = stall })).To(Succeed())
}

func (w *world) followUpgrade(t *testing.T) {
	b := openBrowser(t, w.ui)

	w.stallRebuilds(true)
	w.Expect(w.longhorn.FailReplica(w.Ctx, "pvc-orders", "web-1")).To(Succeed())
	w.shows(t, w.ui, w.cluster+"/storage", "volumes", "Degraded 2 of 3")
	w.Node("db-1").SetFaults(talossim.Faults{InstallHeld: true})

	config := &bootstrapv1.TalosClusterConfig{}
	w.Patch(config, scenario.Cluster, func() {
		config.Spec.Talos.Pools = []bootstrapv1.TalosPool{{Name: "workers", Version: newTalos, MachineSelector: &metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "pool", Operator: metav1.LabelSelectorOpExists}},
		}}}
	})

	b.sees("#clusters", `v1.14.1 → v1.14.2 v\S+ \d of \d Blocked Waiting to upgrade.* db-1: .*claim default/orders.* (just now|ago)$`)
	b.checkPage("fleet")

	b.press(`//a[text()="` + scenario.Cluster + `"]`)
	b.press(`//a[text()="Storage"]`)
	b.sees(`[data-node="db-1"] [data-verdict="reboot"]`, "^Blocked .*claim default/orders")
	b.sees(`[data-node="db-1"] [data-verdict="delete"]`, "^(Blocked|After eviction) ")
	b.sees(`[data-volume="pvc-orders"]`, "Degraded 2 of 3.* Healthy Healthy")
	b.checkPage("storage")

	b.press(`//a[text()="Nodes"]`)
	b.sees("#next", "db-1 Blocked .*StorageUnsafe: .*claim default/orders")
	b.sees("#nodes", `db 0 of 2 up to date \d db-1 .* \d db-2 .* web 0 of 1 up to date \d web-1 `)
	b.sees("#etcd", "[0-9a-f]{8} Leader Responding")
	b.checkPage("cluster-blocked")

	// From here on, the page must update itself without a reload, and keep the keyboard focus.
	b.Expect(b.eval(`(window.notReloaded = true, document.querySelector('[data-machine="db-2"] a').focus())`)).Error().NotTo(HaveOccurred())

	w.stallRebuilds(false)
	b.sees(`[data-machine="db-1"]`, "v1.14.1 → v1.14.2 .* In progress Install")
	b.sees("#now", "db-1 In progress Install")
	b.sees("#next", "db-2 ")
	b.checkPage("cluster")

	w.Node("db-1").SetFaults(talossim.Faults{})
	b.sees("#summary", "Up to date .* All nodes are up to date")

	for _, name := range workers {
		b.sees(`[data-machine="`+name+`"]`, name+` v1.14.2 v\S+ Up to date$`)
		w.Expect(w.Node(name).Version()).To(Equal(newTalos))
	}

	b.sees("#events", "db-2|web-1")
	b.Expect(b.eval(`window.notReloaded + " " + document.activeElement.innerText`)).To(Equal("true db-2"))
	b.checkPage("cluster-done")

	w.reportChanges()
	b.keys("\r")
	b.sees("#running", "vm.swappiness")
	b.sees(`[data-condition="ExtensionsPresent"] .status.bad`, "Failed")
	b.checkPage("machine")
}

// reportChanges changes a sysctl in a patch, and keeps the manager from applying it to the nodes.
func (w *world) reportChanges() {
	tcp := w.ControlPlane()
	w.Patch(tcp, tcp.Name, func() { tcp.Spec.NodeOperations.ConfigChanges = controlplanev1.ReportConfigChanges })
	w.Eventually(w.ControlPlane).Should(HaveField("Status.ObservedGeneration", tcp.Generation))

	patch := &bootstrapv1.TalosConfigPatch{}
	w.Patch(patch, "tuning", func() { patch.Spec.Documents[0] = builder.Sysctl("vm.swappiness", "10") })
}

func (w *world) showMachine(t *testing.T) {
	w.reportChanges()

	machine := w.cluster + "/machines/db-1"
	w.shows(t, w.ui, machine, "running", `Immediate Modified SysctlConfig:/params/vm.swappiness Immediate \+ "10" .*Only desired values`)
	w.shows(t, w.ui, machine, "conditions", `Failed ExtensionsPresent=False TalosStorage longhorn MissingExtensions .*iscsi-tools.* normal conditions`)
	w.shows(t, w.ui, machine, "config", `/params/vm.swappiness 10 Cluster TalosConfigPatch tuning`)
	w.Expect(w.panel(w.ui, machine, "config")).NotTo(ContainSubstring("placeholder"))

	page, err := w.ui.Post(w.cluster+"/try", url.Values{
		"name": {"module"}, "layer": {"Pool"}, "selector": {"pool=db"}, "kind": {"KernelModuleConfig"}, "f/name": {"nvme_tcp"},
	})
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(page.Panel("effects")).To(MatchRegexp(`^2 of \d machines change, 0 with a reboot Immediate 2 machines without a reboot db-1 db-2 `))
	w.Expect(w.Client.Get(w.Ctx, w.Key("module"), &bootstrapv1.TalosConfigPatch{})).To(Satisfy(apierrors.IsNotFound))
}

func (w *world) hideSecrets(*testing.T) {
	w.Expect(w.ui.Crawl()).To(ContainElements(w.cluster+"/machines/"+w.controlPlanes[0], w.cluster+"/machines/db-1/sources/TalosConfigPatch/tuning"))

	secrets := w.secrets()
	w.Expect(len(secrets)).To(BeNumerically(">", 10))

	for _, secret := range secrets {
		w.Expect(w.panel(w.ui, w.cluster+"/machines/"+w.controlPlanes[0]+"?q="+url.QueryEscape(secret), "config")).To(ContainSubstring("No value matches"))
	}
}

// secrets returns the registry password, and the keys and tokens of the secrets bundle and the kubeconfig, in base64
// and as lines of PEM.
func (w *world) secrets() []string {
	field := regexp.MustCompile(`(?mi)^\s*(?:key|\w*token|\w*secret|client-key-data): (\S{16,})$`)
	values := []string{registryPassword}

	for _, secret := range scenario.List(w, &corev1.SecretList{}).Items {
		for _, data := range secret.Data {
			for _, match := range field.FindAllStringSubmatch(string(data), -1) {
				if strings.Contains(match[1], "/") && len(match[1]) < 44 {
					continue // the key of a taint or a label
				}

				values = append(values, match[1])

				if decoded, err := base64.StdEncoding.DecodeString(match[1]); err == nil && strings.HasPrefix(string(decoded), "-----BEGIN") {
					values = append(values, strings.Split(string(decoded), "\n")[1])
				}
			}
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(values)))
}
