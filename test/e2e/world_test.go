// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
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

var machines = flag.Int("machines", 10, "number of Machines that a MachineDeployment scales up to, at least 10")

// home is the management cluster of this package.
var home *clusterctl.World

func TestMain(m *testing.M) {
	flag.Parse()

	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}

	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	ctx := context.Background()
	ctrllog.SetLogger(textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(os.Stderr))))

	var known bool

	name := cmp.Or(os.Getenv(infraVariable), "capd")
	if infra, known = infrastructures[name]; !known {
		return 1, fmt.Errorf("%s=%s: the infrastructure provider must be one of %s", infraVariable, name, slices.Sorted(maps.Keys(infrastructures)))
	}

	if *machines < 10 {
		return 1, fmt.Errorf("-machines %d: at least 10", *machines)
	}

	// Create the directory in which the sim infrastructure provider stores the state of its machines.
	dir, err := scratch.Dir("e2e")
	if err != nil {
		return 1, err
	}

	defer func() { err = errors.Join(err, scratch.Remove(dir)) }()

	if err := os.Setenv("SIM_DATA_DIR", dir); err != nil {
		return 1, err
	}

	infra.options.FastRetry = !tier.Long()
	if home, err = clusterctl.Start(ctx, infra.options); err != nil {
		return 1, err
	}

	defer func() { err = errors.Join(err, home.Stop()) }()

	installed := []string{infra.provider}
	if infra.provider != sim && tier.Long() {
		installed = append(installed, sim)
	}

	if err := home.Init(ctx, installed...); err != nil {
		return 1, err
	}

	return m.Run(), nil
}

// world is a test environment: one namespace of the management cluster.
type world struct {
	*WithT
	*clusterctl.World
	t         *testing.T
	admin     client.Client
	namespace string
}

func newWorld(t *testing.T) *world {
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
		if t.Failed() {
			w.Expect(w.ShowLogs(os.Stderr)).To(Succeed())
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
	deployment.Namespace, deployment.Name = w.namespace, "workers"
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas))
	w.Expect(w.Client().Patch(w.t.Context(), deployment, patch)).To(Succeed())
}
