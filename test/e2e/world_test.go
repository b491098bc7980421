// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2/textlogger"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// infraVariable selects the MachineDeployment's infrastructure provider. The default is CAPD.
const infraVariable = "E2E_INFRA"

// sim is the name of the infrastructure provider of simulated Talos nodes.
const sim = "sim"

// infrastructure is a provider that a MachineDeployment scales on.
type infrastructure struct {
	// provider is the name by which clusterctl installs it.
	provider string

	options clusterctl.Options

	// machine is the kind of its machines.
	machine string

	// cluster returns the objects of Cluster c, with one control-plane machine and an empty MachineDeployment "workers".
	cluster func(*world) []builder.Builder
}

var infrastructures = map[string]infrastructure{
	"capd": {provider: "docker", options: clusterctl.Options{CAPD: true}, machine: "DevMachine", cluster: capdCluster},
	sim:    {provider: sim, machine: "SimMachine", cluster: simCluster},
}

// infra is the infrastructure provider selected for this run.
var infra infrastructure

// waitTimeout is the timeout for every wait, generous enough for a busy host.
const waitTimeout = 8 * time.Minute

var machines = flag.Int("machines", 3, "number of Machines that a MachineDeployment scales up to, at least 2")

// startWorld starts an empty management cluster, with two versions of Ichor in its repository. In CI, Kubernetes and
// Cluster API have the oldest supported versions.
func startWorld(t *testing.T) *clusterctl.World {
	t.Helper()

	g := NewWithT(t)
	ctrllog.SetLogger(textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(os.Stderr))))

	name := cmp.Or(os.Getenv(infraVariable), "capd")
	g.Expect(slices.Collect(maps.Keys(infrastructures))).To(ContainElement(name), infraVariable)
	g.Expect(*machines).To(BeNumerically(">=", 2), "-machines")

	infra = infrastructures[name]
	infra.options.Earlier = true
	infra.options.Oldest = !tier.Long

	// The sim infrastructure provider stores the state of its machines there.
	dir, err := scratch.Dir("e2e")
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(scratch.Remove(dir)).To(Succeed()) })
	t.Setenv("SIM_DATA_DIR", dir)

	w, err := clusterctl.Start(t.Context(), infra.options)
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() {
		if t.Failed() {
			g.Expect(w.ShowLogs(os.Stderr)).To(Succeed())
		}

		g.Expect(w.Stop()).To(Succeed())
	})

	return w
}

// infrastructureManagers maps the infrastructure providers to install to the names of their Deployments.
func infrastructureManagers() map[string]string {
	managers := map[string]string{sim: "ichor-infrastructure-sim-controller-manager", "ichor": "ichor-infrastructure-controller-manager"}
	if infra.options.CAPD {
		managers[infra.provider] = "capd-controller-manager"
	}

	return managers
}

// world is a test environment: one namespace of the management cluster.
type world struct {
	*WithT
	*clusterctl.World
	t         *testing.T
	admin     client.Client
	namespace string
}

func newWorld(t *testing.T, home *clusterctl.World) *world {
	t.Helper()

	w := &world{WithT: NewWithT(t), World: home, t: t}
	w.SetDefaultEventuallyTimeout(waitTimeout)
	w.SetDefaultEventuallyPollingInterval(500 * time.Millisecond)

	var err error
	w.admin, err = client.New(home.ManagementCluster.Config(), client.Options{Scheme: stage.NewScheme()})
	w.Expect(err).NotTo(HaveOccurred())

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "e2e-"}}
	w.Expect(w.Client().Create(t.Context(), namespace)).To(Succeed())
	w.namespace = namespace.Name

	t.Cleanup(func() {
		if !t.Failed() {
			w.clear(namespace)
		}
	})

	return w
}

func (w *world) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: w.namespace, Name: name}
}

// create creates the builders' objects in the test's namespace.
func (w *world) create(builders ...builder.Builder) {
	w.t.Helper()

	for _, object := range builder.Objects(builders...) {
		object.SetNamespace(w.namespace)
		// Retry, because a manager that misses a readiness probe briefly has no webhook endpoint.
		w.Eventually(func() error { return w.admin.Create(w.t.Context(), object) }).Should(Succeed(), "%T %s", object, object.GetName())
	}
}

// scale sets the replicas of the MachineDeployment.
func (w *world) scale(replicas int) {
	w.t.Helper()

	deployment := &clusterv1.MachineDeployment{}
	deployment.Namespace = w.namespace
	deployment.Name = "workers"
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas))
	w.Expect(w.Client().Patch(w.t.Context(), deployment, patch)).To(Succeed())
}

// clear deletes the Cluster and then its namespace, because clusterctl deletes no provider whose objects still exist.
func (w *world) clear(namespace *corev1.Namespace) {
	ctx := context.WithoutCancel(w.t.Context())

	for _, object := range []client.Object{&clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "c"}}, namespace} {
		w.Expect(client.IgnoreNotFound(w.admin.Delete(ctx, object))).To(Succeed())
		w.Eventually(func() error { return w.admin.Get(ctx, client.ObjectKeyFromObject(object), object) }).Should(Satisfy(apierrors.IsNotFound))
	}
}
