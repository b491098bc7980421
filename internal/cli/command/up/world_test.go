// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/plantest"
)

// world models the controllers and the hardware behind a run. Hosts go through their real life cycle. Like the real
// controllers, the model does whatever the stored objects require and the guard admits.
type world struct {
	*WithT

	t      *testing.T
	random *rand.Rand
	api    client.WithWatch
	state  *local.State

	// seen counts the events of all worlds.
	seen map[string]int

	// servers are by address.
	servers  map[string]*server
	machines int
	rotation string

	// The rest belongs to one run. accepted is the text to which the user has answered yes.
	guard          *consent.Guard
	accepted       string
	interrupt      func()
	untilInterrupt int
}

// server is in maintenance mode while it has no machine.
type server struct{ machine, systemDisk string }

const talosAnnotation = "talos"

func newWorld(t *testing.T, seed uint64, seen map[string]int) *world {
	t.Helper()

	w := &world{WithT: NewWithT(t), t: t, random: rand.New(rand.NewPCG(seed, 0)), seen: seen, state: &local.State{Dir: t.TempDir()}, servers: map[string]*server{}}
	scheme := runtime.NewScheme()

	w.must(errors.Join(corev1.AddToScheme(scheme), clusterv1.AddToScheme(scheme), bootstrapv1.AddToScheme(scheme),
		controlplanev1.AddToScheme(scheme), infrastructurev1.AddToScheme(scheme)))
	w.api = newAPI(scheme)

	for _, host := range firstCommit().hosts {
		w.servers[host.address] = &server{}
	}

	return w
}

func newAPI(scheme *runtime.Scheme) client.WithWatch {
	return fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(clienttesting.NewObjectTracker(scheme, unstructured.UnstructuredJSONScheme)).WithInterceptorFuncs(interceptor.Funcs{
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, object client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
			return c.Patch(ctx, object, patch) // This API has no subresources.
		},
	}).Build()
}

func (w *world) must(err error) {
	w.t.Helper()
	w.Expect(err).NotTo(HaveOccurred())
}

// disrupts requires a line in a question that the user has accepted in this run.
func (w *world) disrupts(event, pattern string, names ...string) {
	w.t.Helper()

	quoted := make([]any, len(names))
	for i, name := range names {
		quoted[i] = regexp.QuoteMeta(name)
	}

	w.Expect(w.accepted).To(MatchRegexp("(?m)^  "+pattern+"$", quoted...), event)
	w.seen[event]++
}

func (w *world) deletes(event string, m *clusterv1.Machine) {
	if m.DeletionTimestamp.IsZero() {
		w.disrupts(event, `Deletes the Machine of %s \(%s\)`, consent.HostOf(m), m.Name)
	}
}

// tick counts down to the user's Ctrl-C.
func (w *world) tick(ctx context.Context) error {
	if w.untilInterrupt--; w.untilInterrupt == -1 {
		w.interrupt()
	}

	return ctx.Err()
}

// user returns the client of the command itself, which the guard does not check.
func (w *world) user() client.Client {
	return interceptor.NewClient(w.api, interceptor.Funcs{
		Apply: func(ctx context.Context, _ client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			if len((&client.ApplyOptions{}).ApplyOptions(options).DryRun) > 0 {
				return nil
			}

			if err := w.tick(ctx); err != nil {
				return err
			}

			return w.apply(ctx, applied.(runtime.Unstructured).UnstructuredContent())
		},
		DeleteAllOf: func(ctx context.Context, c client.WithWatch, kind client.Object, options ...client.DeleteAllOfOption) error {
			if err := w.tick(ctx); err != nil {
				return err
			}

			machines := &clusterv1.MachineList{}
			w.must(c.List(ctx, machines, &(&client.DeleteAllOfOptions{}).ApplyOptions(options).ListOptions))

			for i := range machines.Items {
				w.deletes("pruned", &machines.Items[i])
			}

			return c.DeleteAllOf(ctx, kind, options...)
		},
	})
}

// apply merges, which is enough because no edit removes a field that matters.
func (w *world) apply(ctx context.Context, content map[string]any) error {
	object := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(content)}
	if object.GetKind() == kindHost {
		object.SetFinalizers([]string{"test/host"})
	}

	stored := object.DeepCopy()
	if w.api.Get(ctx, client.ObjectKeyFromObject(object), stored) != nil {
		object.SetUID(types.UID("uid-" + object.GetName()))

		return w.api.Create(ctx, object)
	}

	if stored.Object["spec"] = object.Object["spec"]; object.GetKind() == kindControlPlane {
		stored.SetAnnotations(object.GetAnnotations())
	}

	return w.api.Update(ctx, stored)
}

func (w *world) inspect(_ context.Context, address string) hosts.Node {
	node := hosts.Node{Mode: hosts.Maintenance, SystemUUID: address, DiskDetails: map[string]hosts.DiskDetails{}}
	if w.servers[address].machine != "" {
		node.Mode = hosts.Foreign
	}

	for _, path := range []string{"/dev/sda", "/dev/sdb"} {
		spec, _ := (&blockapi.DiskSpec{DevPath: path}).MarshalVT()
		disk := diskOf(address, path)

		if w.servers[address].systemDisk == path {
			disk.Use = infrastructurev1.DiskSystem
		}

		node.Disks = append(node.Disks, disk)
		node.DiskDetails[path] = hosts.DiskDetails{Spec: spec}
	}

	return node
}

func diskOf(address, path string) infrastructurev1.HostDisk {
	return infrastructurev1.HostDisk{Path: path, Serial: address + path}
}

func (*world) StartWebhooks(context.Context) error                     { return nil }
func (*world) StartManagers(context.Context, local.ManagerFlags) error { return nil }
func (*world) StopManagers() error                                     { return nil }
func (*world) Export(context.Context) (local.Objects, error)           { return local.Objects{}, nil }

func (w *world) observe(ctx context.Context) (snapshot, error) {
	folder := &Folder{Cluster: &clusterv1.Cluster{ObjectMeta: inNamespace("lab")}, controlPlane: &controlplanev1.TalosControlPlane{ObjectMeta: inNamespace("cp")}}

	return (&run{reader: w.api, Options: Options{Folder: folder}}).observe(ctx)
}

// Failure reconciles everything once, because a run calls it between two snapshots.
func (w *world) Failure() error {
	ctx := w.t.Context()
	_ = w.tick(ctx)

	s, err := w.observe(ctx)
	config := &bootstrapv1.TalosClusterConfig{}
	w.must(errors.Join(err, w.api.Get(ctx, client.ObjectKeyFromObject(s.cluster), config)))

	w.publish(ctx, s)
	w.rotate(&s.controlPlane)

	for i := range s.hosts {
		w.reconcileHost(ctx, &s.hosts[i], s.machineOn(s.hosts[i].Name))
	}

	w.reconcilePool(ctx, s, "cp", s.controlPlane.Spec.Replicas, s.controlPlane.Spec.Version, config.Spec.Talos.Version)

	workers := &clusterv1.MachineDeployment{Spec: clusterv1.MachineDeploymentSpec{Replicas: new(int32(0))}}
	if len(s.deployments) > 0 {
		workers = &s.deployments[0]
	}

	w.reconcilePool(ctx, s, "worker", workers.Spec.Replicas, workers.Spec.Template.Spec.Version, config.Spec.Talos.Version)

	return nil
}

func inNamespace(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "ns", Name: name}
}

func (w *world) publish(ctx context.Context, s snapshot) {
	const upToDate = controlplanev1.PlanUpToDateReason

	plan := schedule.Plan{Summary: schedule.Summary{Reason: upToDate, UpToDate: len(s.machines), Total: len(s.machines)}}
	for _, m := range s.machines {
		plan.Nodes = append(plan.Nodes, schedule.Row{Machine: m.Name, Blocker: nodeops.Blocker{Reason: upToDate}})
	}

	s.controlPlane.Status.Plan.Reason = upToDate
	s.controlPlane.Status.ReadyReplicas = s.controlPlane.Spec.Replicas
	s.controlPlane.Status.Conditions = []metav1.Condition{{Type: controlplanev1.InitializedCondition, Status: metav1.ConditionTrue}}
	w.must(errors.Join(w.api.Update(ctx, &s.controlPlane), plantest.Store(ctx, w.api, s.cluster, plan)))
}

func (w *world) rotate(tcp *controlplanev1.TalosControlPlane) {
	pending := secrets.Rotation{Request: w.rotation}.Awaits(secrets.TalosCA, tcp)
	rotating := &corev1.Secret{Data: map[string][]byte{secrets.RotationKey: fmt.Appendf(nil, `{"phase":%q}`, phases.Drop)}}

	// The rotate-ca command may request one at any time.
	if (pending || w.random.IntN(100) == 0) && w.guard.Admits(&corev1.Secret{}, rotating) {
		w.disrupts("rotated", "Rotates the Talos CA.* lab")
		w.rotation = tcp.Spec.Rotate.TalosCA
	}
}

func (w *world) reconcilePool(ctx context.Context, s snapshot, role string, replicas *int32, kubernetes, talos string) {
	machines := slices.DeleteFunc(slices.Clone(s.machines), func(m clusterv1.Machine) bool {
		return util.IsControlPlaneMachine(&m) != (role == "cp") || !m.DeletionTimestamp.IsZero()
	})

	if len(machines) < int(*replicas) {
		w.addMachine(ctx, s, role, kubernetes, talos)
	}

	if len(machines) == 0 {
		return
	}

	// Cluster API chooses the Machine of a scale-down, and a MachineHealthCheck may delete any worker.
	m := new(pick(w.random, machines...))
	replaced := role == "worker" && (w.random.IntN(50) == 0 || (m.Spec.Version != kubernetes && nodeops.SettingsFor(&s.controlPlane, m).Replace))

	if len(machines) > int(*replicas) || replaced {
		if w.guard.Admits(m, nil) {
			w.deletes("deleted", m)
			w.must(w.api.Delete(ctx, m))
		}

		return
	}

	w.upgrade(ctx, m, kubernetes, talos)
}

func (w *world) upgrade(ctx context.Context, m *clusterv1.Machine, kubernetes, talos string) {
	rebooting := m.DeepCopy()
	w.must(nodeops.State{Record: nodeops.Record{ID: "id", Step: nodeops.StepPull, Work: nodeops.Work{Impact: nodeops.ImpactReboot}}}.Store(rebooting.Annotations))

	if m.Annotations[talosAnnotation] != talos && w.guard.Admits(m, rebooting) {
		w.disrupts("rebooted", `Reboots (.*, )?%s(, .*)?`, consent.HostOf(m))
		m.Annotations[talosAnnotation] = talos
	}

	m.Spec.Version = kubernetes
	w.must(w.api.Update(ctx, m))
}

func (w *world) addMachine(ctx context.Context, s snapshot, role, kubernetes, talos string) {
	i := slices.IndexFunc(s.hosts, func(host infrastructurev1.TalosHost) bool {
		record, _ := hosts.RecordOf(&host)

		return host.Labels["role"] == role && host.DeletionTimestamp.IsZero() && record.Phase == infrastructurev1.HostAvailable
	})
	if i < 0 {
		return
	}

	w.machines++

	m := &clusterv1.Machine{ObjectMeta: inNamespace(fmt.Sprint("machine-", w.machines))}
	m.Finalizers = []string{"test/machine"}
	m.Annotations = map[string]string{talosAnnotation: talos}
	m.Labels = map[string]string{infrastructurev1.HostLabel: s.hosts[i].Name}
	m.Labels[map[string]string{"cp": clusterv1.MachineControlPlaneLabel, "worker": clusterv1.MachineDeploymentNameLabel}[role]] = role
	m.Labels[clusterv1.ClusterNameLabel] = "lab"
	m.Spec.Version = kubernetes
	m.Status = healthy().machines[worker].Status

	claim := infrastructurev1.HostClaim{MachineName: m.Name, HostMachineName: m.Name}
	w.must(errors.Join(hosts.Claim(&s.hosts[i], claim, infrastructurev1.HostClaimed), w.api.Update(ctx, &s.hosts[i]), w.api.Create(ctx, m)))
}

// reconcileHost takes the next step of a host, and completes the deletion of its Machine and its own. m may be nil.
func (w *world) reconcileHost(ctx context.Context, host *infrastructurev1.TalosHost, m *clusterv1.Machine) {
	s, disk := w.observeHost(ctx, host, m)
	decision := hosts.Next(s)
	before := host.DeepCopy()
	w.must(decision.Record.Store(host))

	if !w.guard.Admits(before, host) {
		before.DeepCopyInto(host)

		return
	}

	const named = `%s \(%s\): .*%s, .* serial %[2]s%[3]s`

	switch server := w.servers[host.Spec.Address]; decision.Call { //nolint:exhaustive // The other calls erase nothing.
	case hosts.ApplyConfig:
		question := "ERASES, to install Talos on "
		if server.systemDisk == disk {
			question = "Configures the Talos that is already installed on "
		}

		w.disrupts("installed", question+named, host.Name, host.Spec.Address, disk)
		server.machine = m.Name
		server.systemDisk = disk
	case hosts.Reset:
		w.disrupts("reset", "ERASES, to reset "+named, host.Name, host.Spec.Address, server.systemDisk)
		server.machine = ""
	}

	ready := metav1.Condition{Type: infrastructurev1.ReadyCondition, Status: metav1.ConditionFalse, Reason: decision.Reason}
	if decision.Reason == infrastructurev1.ProvisionedReason {
		ready.Status = metav1.ConditionTrue
	}

	host.Status.Phase = decision.Record.Phase
	host.Status.Conditions = []metav1.Condition{ready}

	if m == nil && !host.DeletionTimestamp.IsZero() {
		host.Finalizers = nil
	}

	w.must(w.api.Update(ctx, host))

	if m != nil && !m.DeletionTimestamp.IsZero() && decision.Record.ClaimedBy() == "" {
		m.Finalizers = nil
		w.must(w.api.Update(ctx, m))
	}
}

// observeHost also returns the path of the install disk.
func (w *world) observeHost(ctx context.Context, host *infrastructurev1.TalosHost, m *clusterv1.Machine) (s hosts.Snapshot, disk string) {
	record, err := hosts.RecordOf(host)
	w.must(err)

	s = hosts.Snapshot{Now: time.Now(), Name: host.Name, Spec: host.Spec, Record: record, Node: w.inspect(ctx, host.Spec.Address)}
	s.Timing = hosts.Timing{Retry: busyInterval, ReleaseTimeout: 10 * busyInterval}

	if m == nil {
		return s, ""
	}

	if w.servers[host.Spec.Address].machine == m.Name {
		s.Node.Mode = hosts.Member
		s.Node.Installed = true
	}

	s.Claimant = hosts.Claimant{HostMachine: hosts.Present, Machine: hosts.Present, Host: host.Name}
	if !m.DeletionTimestamp.IsZero() {
		s.Claimant.HostMachine = hosts.Deleting
		s.Claimant.Machine = hosts.Deleting
		s.Claimant.Drained = true
	}

	if patch := (&bootstrapv1.TalosConfigPatch{}); w.api.Get(ctx, client.ObjectKeyFromObject(host), patch) == nil {
		disk = *patch.Spec.Documents[0].Config.Machine.Install.Disk
		s.Claimant.HasBootstrapData = true
		s.Install.Disks.System = hosts.DescribeDisk(diskOf(host.Spec.Address, disk))
		s.Install.Disks.Installed = w.servers[host.Spec.Address].systemDisk == disk
	}

	return s, disk
}
