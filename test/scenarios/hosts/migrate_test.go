// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	talosrole "github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/jsonpath"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/migrate"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/talosctl"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/oldproviders"
)

var installOldCRDs = sync.OnceValue(func() error { return suite.ManagementCluster.InstallCRDs(context.Background(), oldproviders.CRDs()...) })

// old is a Cluster managed by Sidero Labs' Talos providers, which keep running throughout the migration.
type old struct {
	*lab

	// machines holds the UID of each Machine at the start.
	machines map[string]string
}

// newOld creates a Cluster with one worker under Sidero Labs' providers. specs returns the TalosConfig spec for each role.
func newOld(t *testing.T, minor int, controlPlanes int64, specs func(generator *talosctl.Cluster, role string) map[string]any) *old {
	t.Helper()

	o := &old{lab: &lab{Site: site.New(t, suite)}}
	o.Expect(installOldCRDs()).To(Succeed())

	generator, err := talosctl.New(cluster, "", minor)
	o.Expect(err).NotTo(HaveOccurred())

	objects := builder.Cluster(cluster).InMemory().ControlPlane(builder.These{oldproviders.Object(oldproviders.ControlPlane, "cp", nil)}).Objects()
	o.Create(builder.These{objects[0], objects[len(objects)-1], builder.Sim{}.Template("cp")})

	created := &clusterv1.Cluster{}
	o.Eventually(func(g Gomega) {
		g.Expect(o.Client.Get(o.Ctx, o.Key(cluster), created)).To(Succeed())
		g.Expect(created.Spec.ControlPlaneEndpoint.IsValid()).To(BeTrue())
	}).Should(Succeed())

	generator.Endpoint = "https://" + created.Spec.ControlPlaneEndpoint.String()

	workers := builder.Workers(cluster, "workers", 1).With(func(d *clusterv1.MachineDeployment) {
		d.Spec.Template.Spec.Version = talosctl.Kubernetes
		d.Spec.Template.Spec.Bootstrap.ConfigRef.APIGroup = oldproviders.Template.Group
	}).Objects()
	workers[1] = oldproviders.Object(oldproviders.Template, "workers", map[string]any{"template": map[string]any{"spec": specs(generator, "worker")}})

	controlPlane := specs(generator, "controlplane")
	if controlPlane["generateType"] == "none" {
		o.supplyTalosconfig(generator)
	}

	o.Create(builder.These(workers), builder.These{oldproviders.Object(oldproviders.ControlPlane, "cp", map[string]any{
		"replicas": controlPlanes, "version": talosctl.Kubernetes, "controlPlaneConfig": map[string]any{"controlplane": controlPlane},
		"infrastructureTemplate": map[string]any{"apiVersion": infrav1.GroupVersion.String(), "kind": "SimMachineTemplate", "name": "cp"},
	})})

	var running sync.WaitGroup

	ctx, stop := context.WithCancel(o.Ctx)
	providers := &oldproviders.Providers{Client: o.Client, Cluster: o.Key(cluster), Generator: generator, Report: func(err error) { t.Log(err) }}

	running.Go(func() { providers.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })

	o.Machines(int(controlPlanes) + 1)
	o.awaitMigratable()

	o.machines = o.machineUIDs()

	return o
}

func (o *old) awaitMigratable() {
	o.T.Helper()
	o.Eventually(func(g Gomega) {
		output, exit := o.migrate()
		g.Expect(exit).To(BeZero(), output)
	}).WithPolling(time.Second).Should(Succeed())
}

// supplyTalosconfig creates the Secret that the old control plane needs, and that the old bootstrap provider writes
// only for generated configs.
func (o *old) supplyTalosconfig(generator *talosctl.Cluster) {
	talosconfig, err := generator.Talosconfig(talosrole.Admin)
	o.Expect(err).NotTo(HaveOccurred())

	encoded, err := talosconfig.Bytes()
	o.Expect(err).NotTo(HaveOccurred())

	o.Create(builder.These{&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: cluster + "-talosconfig"}, Data: map[string][]byte{"talosconfig": encoded}}})
}

func (o *old) migrate(flags ...string) (string, int) {
	return o.Ichor(append([]string{"migrate", "--cluster", cluster}, flags...)...)
}

func (o *old) mustMigrate(flags ...string) string {
	o.T.Helper()

	output, exit := o.migrate(flags...)
	o.Expect(exit).To(BeZero(), output)

	return output
}

func (o *old) machineUIDs() map[string]string {
	uids := map[string]string{}

	for _, machine := range scenario.List(o, &clusterv1.MachineList{}).Items {
		if machine.DeletionTimestamp.IsZero() {
			uids[machine.Name] = string(machine.UID)
		}
	}

	return uids
}

// undisturbed checks that no Machine was replaced, and that the first bootstrap is the only call that has changed a node.
func (o *old) undisturbed() {
	o.T.Helper()
	o.Expect(o.machineUIDs()).To(Equal(o.machines))

	for name := range o.machines {
		machine := scenario.Get(o, name, &clusterv1.Machine{})

		node := o.Node(machine.Spec.InfrastructureRef.Name)
		o.Expect(node.Boots()).To(Equal(1))
		o.Expect(node.Calls()).NotTo(ContainElement(And(HaveField("Changes", true), Not(HaveField("Method", "Bootstrap")))))
	}
}

// wiring returns what a migration changes: the owners, hooks, specs and pause state of the Cluster's objects, and the
// names of all others.
func (o *old) wiring() string {
	const fields = `{range .items[*]}{.apiVersion} {.kind} {.metadata.name} {.metadata.ownerReferences[?(@.controller)].apiVersion} ` +
		`{.metadata.labels.bootstrap\.ichor\.maesh\.dev/machine} {.metadata.annotations.cluster\.x-k8s\.io/paused} ` +
		`{.metadata.annotations.pre-drain\.delete\.hook\.machine\.cluster\.x-k8s\.io/ichor-storage} ` +
		`{.metadata.annotations.pre-terminate\.delete\.hook\.machine\.cluster\.x-k8s\.io/ichor-etcd} {.spec}{"\n"}{end}`

	var printed strings.Builder

	for _, kind := range []schema.GroupVersionKind{
		clusterv1.GroupVersion.WithKind("Cluster"), clusterv1.GroupVersion.WithKind("Machine"),
		clusterv1.GroupVersion.WithKind("MachineSet"), clusterv1.GroupVersion.WithKind("MachineDeployment"),
		bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"), bootstrapv1.GroupVersion.WithKind("TalosConfigPatch"),
		bootstrapv1.GroupVersion.WithKind("TalosConfig"), bootstrapv1.GroupVersion.WithKind("TalosConfigTemplate"),
		controlplanev1.GroupVersion.WithKind("TalosControlPlane"), oldproviders.ControlPlane, oldproviders.Config,
	} {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)

		printer := jsonpath.New("wiring").AllowMissingKeys(true)
		o.Expect(printer.Parse(fields)).To(Succeed())
		o.Expect(printer.Execute(&printed, scenario.List(o, list).UnstructuredContent())).To(Succeed())
	}

	return printed.String()
}

// interrupt runs the migration for at most the given number of steps, and reports whether more remained.
func interrupt(ctx context.Context, journal *migrate.Journal, steps int, run func(*migrate.Journal, context.Context) error) (interrupted bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	journal.Report = func(string) {
		if steps--; steps < 0 {
			cancel()
		}
	}

	if err := run(journal, ctx); steps >= 0 {
		return false, err
	}

	return true, nil
}

// inSingleSteps runs the migration, interrupting it after every step and resuming it from its stored journal.
func (o *old) inSingleSteps(run func(*migrate.Journal, context.Context) error) {
	for interrupted := true; interrupted; {
		journal, err := migrate.Open(o.Ctx, o.Client, o.Key(cluster))
		o.Expect(err).NotTo(HaveOccurred())

		interrupted, err = interrupt(o.Ctx, journal, 1, run)
		o.Expect(err).NotTo(HaveOccurred())
	}
}

// patchedSpecs names control-plane nodes as their SimMachines report: the old provider removes an etcd member with
// another hostname.
func patchedSpecs(generator *talosctl.Cluster, role string) map[string]any {
	return map[string]any{
		"talosVersion": generator.Contract.String(),
		"generateType": role, "hostname": map[string]any{"source": map[string]string{"controlplane": "InfrastructureName", "worker": "MachineName"}[role]},
		"strategicPatches": []any{"machine: {registries: {config: {registry.example.com: {auth: {username: puller, password: " + talosctl.RegistryPassword + "}}}}}"},
	}
}

// For every number of steps, a migration is interrupted after that many and rolled back. Each rollback must restore the
// objects' original references (wiring) without disturbing a node. Finally, a migration that is interrupted after every
// step must complete.
func TestMigrationSurvivesAnInterruptionOrARollbackAtEachStep(t *testing.T) {
	t.Parallel()

	o := newOld(t, 11, 1, func(generator *talosctl.Cluster, role string) map[string]any {
		spec := patchedSpecs(generator, role)
		spec["configPatches"] = []any{map[string]any{"op": "add", "path": "/machine/nodeLabels", "value": map[string]any{"role": role}}}

		return spec
	})
	before := o.wiring()

	o.Expect(o.mustMigrate()).To(And(ContainSubstring("role: controlplane"), Not(ContainSubstring(talosctl.RegistryPassword))))
	o.Expect(o.wiring()).To(Equal(before), "after the dry run")

	o.mustMigrate("--apply")

	stored, err := migrate.Open(o.Ctx, o.Client, o.Key(cluster))
	o.Expect(err).NotTo(HaveOccurred())

	o.inSingleSteps((*migrate.Journal).Rollback)

	for steps := range len(stored.Steps) {
		o.Eventually(o.wiring).Should(Equal(before), "before a run of %d steps", steps)
		o.undisturbed()

		journal, err := migrate.Begin(o.Ctx, o.Client, &stored.Plan)
		o.Expect(err).NotTo(HaveOccurred())
		o.Expect(interrupt(o.Ctx, journal, steps, (*migrate.Journal).Apply)).To(BeTrue())
		o.mustMigrate("--rollback")
	}

	o.Eventually(o.wiring).Should(Equal(before), "after the last rollback")
	o.Expect(migrate.Begin(o.Ctx, o.Client, &stored.Plan)).Error().NotTo(HaveOccurred())
	o.inSingleSteps((*migrate.Journal).Apply)
	o.finish(1)
}

func (o *old) finish(controlPlanes int) {
	o.T.Helper()
	o.mustMigrate("--finish")
	o.Settled(controlPlanes)
	o.UpToDate(controlPlanes + 1)
	o.Plans(controlplanev1.PlanUpToDateReason)

	o.Expect(o.wiring()).NotTo(ContainSubstring("v1alpha3"))
	o.Consistently(o.machineUIDs, scenario.Quiet).Should(Equal(o.machines))
	o.undisturbed()

	for name := range o.machines {
		o.Expect(o.Client.Get(o.Ctx, o.Key(name+"-bootstrap-data"), &corev1.Secret{})).To(Succeed())
	}

	o.Expect(o.Client.Get(o.Ctx, o.Key(cluster+"-kubeconfig"), &corev1.Secret{})).To(Succeed())
}

// A cluster with three control-plane nodes and one worker, created by Sidero Labs' providers for Talos 1.13, is
// migrated to Ichor. A worker that is added afterward must get its own hostname and the settings of the old patches,
// such as the registry password.
func TestAMigratedClusterGetsNewMachinesFromIchor(t *testing.T) {
	t.Parallel()

	o := newOld(t, 13, 3, patchedSpecs)
	o.mustMigrate("--apply")
	o.finish(3)

	workers := &clusterv1.MachineDeployment{}
	o.Patch(workers, "workers", func() { workers.Spec.Replicas = new(int32(2)) })
	o.UpToDate(5)

	added := slices.DeleteFunc(slices.Collect(maps.Keys(o.machineUIDs())), func(name string) bool { return o.machines[name] != "" })
	o.Expect(string(o.Node(added[0]).Config())).To(And(ContainSubstring("hostname: "+added[0]), ContainSubstring(talosctl.RegistryPassword)))
}

// With generateType none, Sidero Labs' provider uses complete configs from the user and stores no secrets bundle. The
// migration must rebuild one from those configs. o.finish checks that Ichor then manages the cluster without having
// changed a node.
func TestMigrationRebuildsTheSecretsBundleFromUserSuppliedConfigs(t *testing.T) {
	t.Parallel()

	o := newOld(t, 12, 1, func(generator *talosctl.Cluster, role string) map[string]any {
		config, err := generator.Config(role == "controlplane")
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		return map[string]any{"generateType": "none", "data": string(config)}
	})

	o.mustMigrate("--apply")
	o.finish(1)
}

// The nodes run a newer Kubernetes than their Machines specify, as after talosctl upgrade-k8s. The migration must adopt
// the running version, so that no node is downgraded, whether or not the old control plane's spec was updated too.
func TestMigrationTakesTheKubernetesVersionFromNodesThatTalosctlHasUpgraded(t *testing.T) {
	t.Parallel()

	const upgraded = "v1.35.2"

	// The patches give the nodes the images that talosctl upgrade-k8s would.
	o := newOld(t, 13, 1, func(generator *talosctl.Cluster, role string) map[string]any {
		patches := []any{"machine: {kubelet: {image: 'ghcr.io/siderolabs/kubelet:" + upgraded + "'}}"}

		if role == "controlplane" {
			for field, name := range map[string]string{"apiServer": "apiserver", "controllerManager": "controller-manager", "scheduler": "scheduler", "proxy": "proxy"} {
				patches = append(patches, fmt.Sprintf("cluster: {%s: {image: 'registry.k8s.io/kube-%s:%s'}}", field, name, upgraded))
			}
		}

		spec := patchedSpecs(generator, role)
		spec["strategicPatches"] = patches

		return spec
	})
	before := o.wiring()

	o.Expect(o.mustMigrate("--apply")).To(ContainSubstring("its node runs Kubernetes " + upgraded))
	o.mustMigrate("--rollback")
	o.Eventually(o.wiring).Should(Equal(before))
	o.undisturbed()

	controlPlane := oldproviders.Object(oldproviders.ControlPlane, "cp", nil)
	o.Patch(controlPlane, "cp", func() {
		o.Expect(unstructured.SetNestedField(controlPlane.Object, "OnDelete", "spec", "rolloutStrategy", "type")).To(Succeed())
		o.Expect(unstructured.SetNestedField(controlPlane.Object, upgraded, "spec", "version")).To(Succeed())
	})

	o.awaitMigratable() // Cluster API must notice the rollback
	o.mustMigrate("--apply")
	o.finish(1)
	o.Expect(o.wiring()).To(And(ContainSubstring(upgraded), Not(ContainSubstring(talosctl.Kubernetes))))
}

// The end checks the simulation of Sidero Labs' provider: deleting its control plane must delete the Machines, because
// that is the danger that migrate --finish protects against.
func TestMigrationRejectsObstaclesAndDeletingTheOldControlPlaneDeletesTheMachines(t *testing.T) {
	t.Parallel()

	o := newOld(t, 13, 1, patchedSpecs)
	o.Step("migrate rejects what it cannot take over", o.rejectsObstacles)
	o.mustMigrate("--apply")

	defer o.Watch.Pause(invariants.Leaves)()

	controlPlane := oldproviders.Object(oldproviders.ControlPlane, "cp", nil)
	o.Patch(controlPlane, "cp", func() { controlPlane.SetAnnotations(nil) })
	o.Expect(o.Client.Delete(o.Ctx, controlPlane, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
	o.Eventually(o.machineUIDs).ShouldNot(HaveKey(o.ControlPlaneMachines()[0].Name))
}

// rejectsObstacles adds one obstacle after another, and then removes them all.
func (o *old) rejectsObstacles() {
	rejects := func(want string) {
		o.T.Helper()

		output, exit := o.migrate("--apply")
		o.Expect(fmt.Sprint(exit, output)).To(MatchRegexp("^1.*" + want))
		o.Expect(migrate.Open(o.Ctx, o.Client, o.Key(cluster))).To(BeNil())
	}

	o.Create(builder.Patch(cluster, cluster+"-cluster", builder.Sysctl("vm.swappiness", "1")))
	rejects("TalosConfigPatch c-cluster already exists")

	config := oldproviders.Object(oldproviders.Config, "", nil)
	o.Patch(config, o.ControlPlaneMachines()[0].Spec.Bootstrap.ConfigRef.Name, func() {
		o.Expect(unstructured.SetNestedField(config.Object, true, "spec", "restrictJoin")).To(Succeed())
	})
	rejects("sets restrictJoin")

	o.Create(builder.Pool(cluster, "pool", 0))
	rejects("has MachinePool pool")

	withClass := &clusterv1.Cluster{Spec: clusterv1.ClusterSpec{Topology: clusterv1.Topology{Version: talosctl.Kubernetes}}}
	o.Expect(migrate.Prepare(o.Ctx, o.Client, withClass, migrate.Options{})).Error().To(MatchError(ContainSubstring("uses a ClusterClass")))

	o.Delete(&clusterv1.MachinePool{}, "pool")
	o.Delete(&bootstrapv1.TalosConfigPatch{}, cluster+"-cluster")
	o.Patch(config, config.GetName(), func() { unstructured.RemoveNestedField(config.Object, "spec", "restrictJoin") })
	o.awaitMigratable()
}
