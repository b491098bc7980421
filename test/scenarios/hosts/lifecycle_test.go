// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	nextTalos = "v1.14.1"

	firstWorker, secondWorker = "c-worker-1", "c-worker-2"
)

var (
	systemDisk = talossim.Disk{Name: "nvme0n1", Size: 100 << 30, Transport: "nvme", Serial: "S1"}
	dataDisk   = talossim.Disk{Name: "sda", Size: 500 << 30, Transport: "sata", Serial: "D1"}
	bootStick  = talossim.Disk{Name: "sdb", Size: 16 << 30, Transport: "usb", ISO: true}
)

// The manifests that init writes for plain machines must validate, and yield a cluster with Longhorn's disks from one
// config per host. The cluster then goes through the named steps, and finally takes over its own management. The test
// is not parallel, because the API servers and a second set of managers use both cores of a small host.
func TestClusterGeneratedByInitBecomesSelfHosted(t *testing.T) {
	tier.OnlyReal(t)

	l := newLab(t, infrav1.FidelityFull)
	factory := factorysim.Start(t, storage.Extensions()...)

	replicas := tier.Pick(1, 3)

	l.Step("init, then kubectl apply", func() {
		controlPlanes := l.boot("cp", replicas, systemDisk, bootStick)
		workers := l.boot("worker", 2, systemDisk, dataDisk, bootStick)
		folder := l.Init("--control-plane", controlPlanes, "--worker", workers, "--vip", l.endpoint, "--longhorn", "--encrypt", "node-id",
			"--image-factory", factory.URL, "--install-disk", l.nodes[firstWorker].Address()+"=/dev/nvme0n1,"+l.nodes[secondWorker].Address()+"=/dev/nvme0n1")

		output, exit := site.CLI("validate", "--strict", "-f", folder)
		l.Expect(exit).To(BeZero(), output)
		l.Expect(output).To(ContainSubstring("%d machine configs valid", len(l.nodes)))

		l.Expect(l.Kubectl("apply", "-f", folder)).NotTo(ContainSubstring("Warning"))
		l.Settled(replicas)
		l.UpToDate(len(l.nodes))

		l.Available()
		l.Expect(factory.Has(longhornSchematic)).To(BeTrue())
		l.Expect(l.Kubectl("get", "taloshosts")).To(MatchRegexp(`c-cp-1 +%s +Provisioned +True +%s +c-control-plane-`, l.nodes["c-cp-1"].Address(), site.BootTalos))

		for name, node := range l.nodes {
			l.Expect(node.CallCount("ApplyConfiguration")).To(Equal(1), name)
			l.Expect(string(node.Config())).To(And(ContainSubstring("hostname: "+name), ContainSubstring("serial: S1"), ContainSubstring(longhornSchematic)))
		}
	})

	l.Step("upgrade Talos", func() {
		if !tier.Long {
			return // CI has TestChangingTheExtensionsUpgradesTheNodes and TestOneVersionEditUpgradesAllAdoptedNodes.
		}

		config := &bootstrapv1.TalosClusterConfig{}
		l.Patch(config, cluster, func() { config.Spec.Talos.Version = nextTalos })

		for name := range l.nodes {
			l.Eventually(l.Host).WithArguments(name).Should(HaveField("Status.TalosVersion", nextTalos))
		}

		l.UpToDate(len(l.nodes))
	})

	l.removesAndReusesLonghornWorker()
	l.Step("a Node that registers again gets its provider ID back", l.relinksNode)
	l.Steady()
	l.Step("move into itself", func() { l.movesIntoItself(replicas) })
}

func (l *lab) removesAndReusesLonghornWorker() {
	longhorn := l.StartLonghorn(map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}, firstWorker, secondWorker)
	worker := l.nodes[firstWorker]
	defer func() { l.Expect(longhorn.Stop()).To(Succeed()) }()

	l.Step("the reset of a Longhorn worker waits for its evacuation", func() {
		l.Expect(longhorn.Create(l.Ctx, longhornsim.NewVolume("data").Size(256<<20, 64<<20).On(firstWorker))).To(Succeed())
		longhorn.StallRebuilds(true)

		object := &bootstrapv1.TalosStorage{}
		l.Patch(object, firstWorker, func() { object.Spec.Delete.Strategy = bootstrapv1.StorageStrategyEvict })

		machine := l.removeWorker(firstWorker, 1)
		l.AwaitCondition(&clusterv1.Machine{}, machine, controlplanev1.MachineStorageEvacuatedCondition, metav1.ConditionFalse)
		l.Consistently(worker.CallCount, scenario.Quiet).WithArguments("Reset").Should(BeZero())

		longhorn.StallRebuilds(false)
		l.HostIs(firstWorker, available, infrastructurev1.AvailableReason)
		l.UpToDate(len(l.nodes) - 1)

		state, err := longhorn.State(l.Ctx)
		l.Expect(err).NotTo(HaveOccurred())
		l.Expect(state.UsableCopies("data")).To(HaveLen(1))
		l.Expect(longhorn.Violations()).To(BeEmpty())
		l.Expect(l.World().Transcript()).To(MatchRegexp(firstWorker + ": .*Reset.* mode=SYSTEM_DISK wipes=EPHEMERAL,STATE"))
		l.Expect(l.Host(firstWorker).Status.Disks).To(HaveExactElements(
			HaveField("Use", infrastructurev1.DiskSystem), HaveField("Use", infrastructurev1.DiskData), HaveField("Use", infrastructurev1.DiskBootMedium)))
	})

	l.Step("a new Machine reuses the reset host", func() {
		l.scaleWorkers(2)
		l.UpToDate(len(l.nodes))
		l.HostIs(firstWorker, provisioned, infrastructurev1.ProvisionedReason)
		l.Expect(worker.CallCount("Reset")).To(Equal(1))
	})
}

func (l *lab) relinksNode() {
	workload := l.Workload()
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: secondWorker}}

	l.Expect(workload.Delete(l.Ctx, node)).To(Succeed())
	l.Expect(l.nodes[secondWorker].Crash(l.Ctx)).To(Succeed())
	l.Eventually(func() (string, error) {
		node = &corev1.Node{}
		err := workload.Get(l.Ctx, client.ObjectKey{Name: secondWorker}, node)

		return node.Spec.ProviderID, err
	}).Should(Equal("ichor://" + l.Namespace + "/" + secondWorker))
	l.UpToDate(len(l.nodes))
}

// changes counts the calls that reconfigure, reboot or reset a node.
func (l *lab) changes() (count int) {
	for _, node := range l.nodes {
		count += node.CallCount("ApplyConfiguration") + node.CallCount("Reboot") + node.CallCount("Reset")
	}

	return count
}

func (l *lab) movesIntoItself(controlPlanes int) {
	before := l.changes()

	itself := l.startManagersIn(l.WorkloadConfig())

	l.Move(itself)
	l.Expect(l.Hosts()).To(BeEmpty())

	moved := &site.Site{Scenario: l.At(itself), T: l.T}
	moved.Settled(controlPlanes)
	moved.UpToDate(len(l.nodes))
	moved.Available()

	for name := range l.nodes {
		moved.HostIs(name, provisioned, infrastructurev1.ProvisionedReason)
	}

	l.Expect(l.changes()).To(Equal(before))
}

func TestClusterTemplateYieldsAWorkingClusterOnHosts(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)

	for name, role := range map[string]string{"a": "control-plane", "b": "worker"} {
		host := builder.Host(name, l.Boot(talossim.NodeOptions{Name: name}).Address())
		host.Labels = map[string]string{"cluster": cluster, "role": role}
		l.Create(builder.These{host})
	}

	generate, err := tools.ClusterctlCommand(l.Ctx, t.TempDir(), "generate", "cluster", cluster, "--from", "../../../templates/cluster-template-hosts.yaml",
		"--target-namespace", l.Namespace, "--kubernetes-version", builder.KubernetesVersion, "--worker-machine-count", "1")
	l.Expect(err).NotTo(HaveOccurred())

	generate.Env = slices.Concat(generate.Env, []string{
		"CONTROL_PLANE_ENDPOINT_HOST=" + l.endpoint, "CONTROL_PLANE_ENDPOINT_LINK=eth0", "INSTALL_DISK=/dev/vda", "TALOS_VERSION=" + site.BootTalos,
	})
	manifests, err := generate.Output()

	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("clusterctl generate: %s", failed.Stderr)
	}

	file := filepath.Join(t.TempDir(), "cluster.yaml")
	l.Expect(os.WriteFile(file, manifests, 0o600)).To(Succeed())
	l.Apply(file)
	l.UpToDate(2)
	l.Available()
}

// For a single machine, init needs only its address. The resulting cluster must come up, with Talos installed on the
// machine's only disk, /dev/vda.
func TestInitCreatesASingleHostClusterWithoutTheEndpointFlag(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	node := l.Boot(talossim.NodeOptions{Name: "only", Image: "ghcr.io/siderolabs/installer:" + nextTalos})

	l.Apply(l.Init("--control-plane", node.Address()))
	l.Settled(1)
	l.UpToDate(1)
	l.Expect(string(node.Config())).To(ContainSubstring(`disk.dev_path == "/dev/vda"`))
}

// The host boots Talos v1.12.11, which cannot read the config of a newer minor. init must therefore stay on 1.12, and
// choose the patch release that Ichor recommends for it, v1.12.12.
func TestHostBootedFromAnOlderTalosIsProvisionedWithTheBestReleaseOfThatMinor(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	node := l.Boot(talossim.NodeOptions{Name: "old", Image: "ghcr.io/siderolabs/installer:v1.12.11"})

	l.Apply(l.Init("--control-plane", node.Address(), "--endpoint", l.endpoint))
	l.UpToDate(1)
	l.Expect(string(node.Config())).To(MatchRegexp("metal-installer/.*:v1.12.12"))
}

func TestChangingTheExtensionsUpgradesTheNodes(t *testing.T) {
	t.Parallel()

	factory := factorysim.Start(t, storage.Extensions()...)
	l := newLab(t, infrav1.FidelityInMemory)
	config := &bootstrapv1.TalosClusterConfig{}
	setExtensions := func(names ...string) {
		l.Patch(config, cluster, func() { config.Spec.Talos.Schematic.Extensions = names })
	}

	l.create(tier.Pick(1, 3), 1, "--image-factory", factory.URL)

	if !tier.Long {
		l.enableNodeOperations() // The only control-plane node needs allowDowntime.
	}

	l.Step("a misspelled extension stops before any node", func() {
		setExtensions("siderolabs/iscsi-tool")
		l.AwaitCondition(config, cluster, bootstrapv1.SchematicsRegisteredCondition, metav1.ConditionFalse, "no extension siderolabs/iscsi-tool")
		l.Eventually(func() string { plan, _ := l.Ichor("plan"); return plan }).Should(ContainSubstring("no extension siderolabs/iscsi-tool"))
	})

	l.Step("a TalosStorage warns that the list lacks Longhorn's extensions", func() {
		object := scenario.LonghornStorage()
		l.Create(builder.These{object})
		l.AwaitCondition(object, "longhorn", bootstrapv1.ExtensionsPresentCondition, metav1.ConditionFalse, "siderolabs/util-linux-tools to the Talos schematic in TalosClusterConfig c")
	})

	l.Step("the corrected list is installed", func() {
		for name, node := range l.nodes {
			l.Expect(node.CallCount("LifecycleService/Upgrade")).To(BeZero(), name)
		}

		setExtensions(storage.Extensions()...)

		for name := range l.nodes {
			l.Eventually(func() (map[string]string, error) {
				node := &corev1.Node{}
				err := l.Workload().Get(l.Ctx, client.ObjectKey{Name: name}, node)

				return node.Labels, err
			}).Should(HaveKey("extensions.talos.dev/iscsi-tools"))
		}

		l.UpToDate(len(l.nodes))
		l.Expect(factory.Has(longhornSchematic)).To(BeTrue())
	})
}
