// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/talosctl"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// running is a running Talos cluster that was created without Ichor.
type running struct {
	*lab

	generator       *talosctl.Cluster
	addresses       []string
	folder, secrets string
}

// newRunning starts a cluster on a version of Talos. The installer image in its configs is older, as it is after
// talosctl upgrade.
func newRunning(t *testing.T, fidelity infrav1.Fidelity, talos string, minor, controlPlanes, workers int) *running {
	t.Helper()

	r := &running{lab: newLab(t, fidelity)}
	root := t.TempDir()
	r.folder, r.secrets = filepath.Join(root, cluster), filepath.Join(root, "secrets.yaml")

	var err error

	r.generator, err = talosctl.New("home_lab", "https://"+r.endpoint+":6443", minor)
	r.Expect(err).NotTo(HaveOccurred())

	r.generator.Disk = "/dev/nvme0n1"
	r.generator.Installer = fmt.Sprintf("ghcr.io/siderolabs/installer:v1.%d.0", minor)

	for i := range controlPlanes + workers {
		name := fmt.Sprint("c-cp-", i+1)
		if i >= controlPlanes {
			name = fmt.Sprint("c-worker-", i+1-controlPlanes)
		}

		config, err := r.generator.Config(i < controlPlanes, r.generator.Customized(name, i, i < controlPlanes)...)
		r.Expect(err).NotTo(HaveOccurred())

		r.nodes[name], err = r.World().Start(r.Ctx, talossim.NodeOptions{
			Name: name, Metal: true, Disks: []talossim.Disk{systemDisk, dataDisk}, Image: "factory.talos.dev/metal-installer/" + longhornSchematic + ":" + talos,
		}, config)
		r.Expect(err).NotTo(HaveOccurred())

		r.addresses = append(r.addresses, r.nodes[name].Address())
	}

	r.Eventually(func() error { return r.generator.Bootstrap(r.Ctx, r.addresses[0]) }).Should(Succeed())

	for i := range controlPlanes {
		r.Eventually(r.nodes[fmt.Sprint("c-cp-", i+1)].ServesAPI).Should(BeTrue())
	}

	return r
}

func (r *running) adopt(as role.Role, addresses ...string) (string, int) {
	talosconfig, err := r.generator.Talosconfig(as, r.addresses[0])
	r.Expect(err).NotTo(HaveOccurred())

	file := filepath.Join(r.T.TempDir(), "talosconfig")
	r.Expect(talosconfig.Save(file)).To(Succeed())

	return site.CLI("adopt", "--name", cluster, "-n", r.Namespace, "--output-dir", r.folder, "--secrets-file", r.secrets,
		"--talosconfig", file, "--nodes", strings.Join(addresses, ","))
}

func (r *running) writeManifests() {
	r.T.Helper()
	r.Eventually(func(g Gomega) {
		output, exit := r.adopt(role.Admin, r.addresses...)
		g.Expect(exit).To(BeZero(), output)
	}).Should(Succeed())

	// Point the generated manifests at a simulated Image Factory, because the default one is on the internet.
	factory := factorysim.Start(r.T, storage.Extensions()...)
	file := filepath.Join(r.folder, "cluster.yaml")

	content, err := os.ReadFile(file)
	r.Expect(err).NotTo(HaveOccurred())

	before, after, found := strings.Cut(string(content), "\n  talos:\n")
	r.Expect(found).To(BeTrue())
	r.Expect(os.WriteFile(file, fmt.Appendf(nil, "%s\n  talos:\n    imageFactory: {url: %q}\n%s", before, factory.URL, after), 0o600)).To(Succeed())
}

// takeOver waits until Ichor plans no changes, and checks that the bootstrap by talosctl is the only call that has
// changed a node.
func (r *running) takeOver(controlPlanes int) {
	r.T.Helper()
	r.Apply(r.secrets, r.folder)
	r.Settled(controlPlanes)
	r.UpToDate(len(r.nodes))
	r.Plans(controlplanev1.PlanUpToDateReason)
	r.Expect(r.mutations()).To(ConsistOf("Bootstrap"))

	r.Eventually(func(g Gomega) {
		patches := &bootstrapv1.TalosConfigPatchList{}
		g.Expect(r.Client.List(r.Ctx, patches, client.InNamespace(r.Namespace))).To(Succeed())

		for _, patch := range patches.Items {
			g.Expect(patch.Status.Conditions).To(ContainElement(And(HaveField("Type", "Valid"), HaveField("Status", metav1.ConditionTrue))), patch.Name)
		}
	}).Should(Succeed())
}

func (r *running) mutations() (methods []string) {
	for _, node := range r.nodes {
		for _, call := range node.Calls() {
			if call.Changes && call.Code == "OK" {
				methods = append(methods, call.Method)
			}
		}
	}

	return methods
}

func (l *lab) enableNodeOperations() {
	controlPlane := &controlplanev1.TalosControlPlane{}
	l.Patch(controlPlane, l.ControlPlane().Name, func() {
		metav1.SetMetaDataAnnotation(&controlPlane.ObjectMeta, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)
		controlPlane.Spec.NodeOperations.AllowDowntime = new(true)
	})
}

func (r *running) upgrade(version string) {
	config := &bootstrapv1.TalosClusterConfig{}
	r.Patch(config, cluster, func() {
		r.Expect(config.Spec.Talos.Schematic.Extensions).To(Equal(storage.Extensions()))
		config.Spec.Talos.Version = version
	})
	r.enableNodeOperations()

	for name := range r.nodes {
		r.Eventually(r.Host).WithArguments(name).Should(HaveField("Status.TalosVersion", version))
	}

	r.UpToDate(len(r.nodes))
}

// Each cluster was created with talosctl for a Talos minor, and runs the release "from". adopt writes its manifests,
// and applying them (takeOver) must leave every node unchanged with no work pending. Ichor must then be able to upgrade
// it.
func TestAdoptedClustersHaveNoPendingChangesAndCanBeUpgraded(t *testing.T) {
	shapes := []struct {
		from, to                      string
		minor, controlPlanes, workers int
	}{
		{from: "v1.12.11", to: "v1.13.9", minor: 12, controlPlanes: 1},
		{from: "v1.14.0", to: nextTalos, minor: 14, controlPlanes: 1, workers: 1},
		{from: "v1.13.9", to: nextTalos, minor: 13, controlPlanes: 3, workers: 5},
	}

	// CI has TestOneVersionEditUpgradesAllAdoptedNodes for Talos 1.13, and
	// TestAnAdoptedClusterMovesToTheDocumentsWithoutAReboot for 1.14.
	for _, shape := range tier.Pick(shapes[:1], shapes) {
		t.Run(shape.from, func(t *testing.T) {
			t.Parallel()

			r := newRunning(t, infrav1.FidelityInMemory, shape.from, shape.minor, shape.controlPlanes, shape.workers)
			r.writeManifests()
			r.takeOver(shape.controlPlanes)
			r.upgrade(shape.to)
		})
	}
}

// Ichor adopts a cluster that talosctl created for Talos 1.13, with one control-plane node. Editing the control plane's
// version must then upgrade Kubernetes on the workers too, and one more edit must upgrade Talos everywhere.
func TestOneVersionEditUpgradesAllAdoptedNodes(t *testing.T) {
	t.Parallel()

	const next = "v1.35.4"

	// Syncing Talos' manifests needs server-side apply.
	r := newRunning(t, infrav1.FidelityFull, "v1.13.9", 13, 1, tier.Pick(1, 2))
	r.writeManifests()
	r.takeOver(1)
	r.enableNodeOperations()

	controlPlane := &controlplanev1.TalosControlPlane{}
	r.Patch(controlPlane, r.ControlPlane().Name, func() { controlPlane.Spec.Version = next })

	for _, node := range r.nodes {
		r.Eventually(func() string { return string(node.Config()) }).Should(ContainSubstring("kubelet:"+next), r.plan)
	}

	r.UpToDate(len(r.nodes))
	r.upgrade(nextTalos)
}

// failsUnlessItReadsEveryNode needs three control-plane nodes and a worker.
func (r *running) failsUnlessItReadsEveryNode() {
	rejects := func(want string, as role.Role, addresses ...string) {
		r.Eventually(func(g Gomega) {
			output, exit := r.adopt(as, addresses...)
			g.Expect(output).To(MatchRegexp(want))
			g.Expect(exit).NotTo(BeZero())
		}).Should(Succeed())
		r.Expect(os.ReadDir(filepath.Dir(r.folder))).To(BeEmpty())
	}

	rejects(`etcd member \w+ \(c-cp-2\) is on none of the nodes`, role.Admin, r.addresses[0], r.addresses[3])
	rejects(`node `+r.addresses[0]+`: .*os:admin`, role.Reader, r.addresses...)

	r.nodes[firstWorker].SetFaults(talossim.Faults{Unreachable: true})
	rejects(`node `+r.addresses[3]+`: is unreachable`, role.Admin, r.addresses...)
	r.nodes[firstWorker].SetFaults(talossim.Faults{})
}

// A running cluster with three control-plane nodes and a worker is adopted, and the manifests that adopt wrote are
// applied piece by piece. Until all are there, the plan must name what is missing, and Ichor must create no Machine by
// itself. takeOver finally applies everything, and checks that no node was changed.
func TestAdoptionNeedsEveryNodeAndItsManifestsApplyInAnyOrder(t *testing.T) {
	t.Parallel()

	const talosMinor, controlPlanes, workers = 13, 3, 1

	r := newRunning(t, infrav1.FidelityInMemory, "v1.13.9", talosMinor, controlPlanes, workers)
	r.Step("adopt fails unless it can read every node", r.failsUnlessItReadsEveryNode)
	r.writeManifests()

	applyAndExpectToWait := func(wantMachines int, wantMessage string, files ...string) {
		for _, file := range files {
			r.Apply(file)
		}

		r.Plans(controlplanev1.PlanAdoptionIncompleteReason, wantMessage)
		r.Consistently(func() []clusterv1.Machine { return scenario.List(r, &clusterv1.MachineList{}).Items }, scenario.Quiet).Should(HaveLen(wantMachines))
	}

	in := func(name string) string { return filepath.Join(r.folder, name) }

	all, err := os.ReadFile(in(adopt.ControlPlaneMachinesFile))
	r.Expect(err).NotTo(HaveOccurred())

	// Write a file with only two of the Machines. Each Machine takes three YAML documents.
	twoMachines := filepath.Join(r.T.TempDir(), "two.yaml")
	r.Expect(os.WriteFile(twoMachines, []byte(strings.Join(strings.Split(string(all), "---\n")[:6], "---\n")), 0o600)).To(Succeed())

	// Only the Cluster and its control plane exist.
	applyAndExpectToWait(0, "", in("cluster.yaml"))
	// The worker and two control-plane Machines follow, but the Secrets are missing.
	applyAndExpectToWait(3, "c-secrets-bundle", in("host-c-worker-1.yaml"), twoMachines)
	// Without their TalosHosts, the control-plane nodes cannot be reached.
	applyAndExpectToWait(3, "has not responded", r.secrets)
	// Now etcd can be read, and its third member has no Machine.
	applyAndExpectToWait(3, "has no Machine; create one", in("host-c-cp-1.yaml"), in("host-c-cp-2.yaml"), in("host-c-cp-3.yaml"))

	r.takeOver(controlPlanes)
}

// A cluster with one control-plane node and two workers, whose configs talosctl generated for Talos 1.8, runs Ichor
// itself and is adopted. Config changes and scaling must work, and export must then write everything needed to manage
// it without Ichor. The test is not parallel, because two sets of managers and servers use both cores of a small host.
func TestAdoptedClusterManagesItselfAndCanStopUsingIchor(t *testing.T) {
	tier.OnlyReal(t)

	r := newRunning(t, infrav1.FidelityFull, "v1.13.9", 8, 1, 2)
	r.writeManifests()
	r.manageItself()

	r.Step("take over", func() {
		r.takeOver(1)
		r.enableNodeOperations()
	})

	r.Step("reconfigure", func() {
		var sysctl machineconfigv1alpha1.Document

		r.Expect(yaml.UnmarshalStrict([]byte(`{kind: Config, config: {machine: {sysctls: {vm.swappiness: "7"}}}}`), &sysctl)).To(Succeed())
		r.Create(builder.Patch(cluster, "sysctl", sysctl).Role(bootstrapv1.MachineRoleWorker))
		r.Eventually(func() string { return string(r.nodes[secondWorker].Config()) }).Should(ContainSubstring("vm.swappiness"), r.plan)
		r.UpToDate(3)
	})

	r.Step("evacuate and remove a worker", r.removesAdoptedWorker)

	r.Step("a new worker joins", func() {
		r.nodes["spare"] = r.Boot(talossim.NodeOptions{Name: "spare", Disks: []talossim.Disk{systemDisk, dataDisk}})

		host := builder.Host("spare", r.nodes["spare"].Address())
		host.Labels = map[string]string{"cluster": cluster, "role": "worker"}

		r.Create(builder.These{host})
		r.scaleWorkers(1)
		r.UpToDate(3)
	})

	r.Step("export, and leave", r.leaves)
}

func (r *running) plan() string {
	output, _ := r.Ichor("plan")

	return output
}

// manageItself turns the adopted cluster into its own management cluster.
func (r *running) manageItself() {
	config, err := r.generator.RESTConfig(r.Ctx, r.addresses[0])
	r.Expect(err).NotTo(HaveOccurred())

	r.Site = &site.Site{Scenario: r.At(r.startManagersIn(config)), T: r.T}
	r.Expect(r.Client.Create(r.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.Namespace}})).To(Succeed())
}

func (r *running) removesAdoptedWorker() {
	longhorn := r.StartLonghorn(nil, firstWorker, secondWorker)
	defer func() { r.Expect(longhorn.Stop()).To(Succeed()) }()

	r.Expect(longhorn.Create(r.Ctx, longhornsim.NewVolume("data").Size(256<<20, 64<<20).On(firstWorker))).To(Succeed())
	r.Eventually(func(g Gomega) {
		machine := &clusterv1.Machine{}
		g.Expect(r.Client.Get(r.Ctx, r.Key(firstWorker), machine)).To(Succeed())
		g.Expect(machine.Annotations).To(HaveKey(HaveSuffix("/ichor-storage")))
	}).Should(Succeed())

	r.Delete(&clusterv1.Machine{}, firstWorker)
	r.HostIs(firstWorker, retained, infrastructurev1.RetainedReason, "it was adopted")
	r.Expect(r.nodes[firstWorker].CallCount("Reset")).To(BeZero())

	state, err := longhorn.State(r.Ctx)
	r.Expect(err).NotTo(HaveOccurred())
	r.Expect(state.UsableCopies("data")).To(HaveLen(1))
	r.Expect(longhorn.Violations()).To(BeEmpty())
}

func (r *running) leaves() {
	r.Available()

	forGit := filepath.Join(r.T.TempDir(), "git")
	forTalos := filepath.Join(r.T.TempDir(), "talos")

	output, exit := r.Ichor("export", "--cluster", cluster, "--output-dir", forGit)
	r.Expect(exit).To(BeZero(), output)
	r.Expect(output).To(ContainSubstring("c-cluster-values, c-cp-1-values, c-secrets-bundle"))

	output, exit = site.CLI("validate", "-f", forGit, "-f", r.secrets)
	r.Expect(exit).To(BeZero(), output)
	r.Expect(r.Kubectl("apply", "--dry-run=server", "-f", forGit)).NotTo(ContainSubstring("created (server dry run)"))

	r.Expect(filepath.Glob(filepath.Join(forGit, "machine-*"))).To(ConsistOf(HaveSuffix("machine-c-worker-2.yaml")))
	r.Expect(contentOf(r, forGit)).NotTo(MatchRegexp(`status:|uid:|finalizers|/record|running-hash|kind: Secret|` + talosctl.RegistryPassword))

	output, exit = r.Ichor("export", "--cluster", cluster, "--output-dir", forTalos, "--talos")
	r.Expect(exit).To(BeZero(), output)
	r.Expect(os.ReadFile(filepath.Join(forTalos, "nodes", "c-cp-1.yaml"))).To(Equal(r.nodes["c-cp-1"].Config()))
	r.Expect(os.Stat(filepath.Join(forTalos, "secrets.yaml"))).To(HaveField("Mode()", os.FileMode(0o600)))

	// The exported talosconfig is enough to adopt the cluster again.
	again := r.T.TempDir()
	output, exit = site.CLI("adopt", "--name", cluster, "--output-dir", again+"/c", "--secrets-file", again+"/secrets",
		"--talosconfig", filepath.Join(forTalos, "talosconfig"), "--nodes", site.Addresses(r.nodes["c-cp-1"], r.nodes[secondWorker], r.nodes["spare"]))
	r.Expect(exit).To(BeZero(), output)

	before := len(r.mutations())

	r.Delete(&clusterv1.Cluster{}, cluster)
	r.HostIs("c-cp-1", retained, infrastructurev1.RetainedReason)
	r.Expect(r.mutations()).To(HaveLen(before))
}

func contentOf(r *running, folder string) (all string) {
	files, err := filepath.Glob(filepath.Join(folder, "*"))
	r.Expect(err).NotTo(HaveOccurred())

	for _, file := range files {
		content, err := os.ReadFile(file)
		r.Expect(err).NotTo(HaveOccurred())

		all += string(content)
	}

	return all
}
