// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

const (
	cluster      = scenario.Cluster
	controlPlane = cluster + "-control-plane"

	missingFile = "/var/authz/kubeconfig"
	authorizer  = `name: policy, type: Webhook, webhook: {timeout: 3s, subjectAccessReviewVersion: v1, failurePolicy: NoOpinion,
matchConditionSubjectAccessReviewVersion: v1, connectionInfo: {type: KubeConfigFile, kubeConfigFile: ` + missingFile + `}}`
)

// run holds the state of one pass through the test steps.
type run struct {
	*site.Site

	addresses    []string
	vip, toTalos string
	timeout      time.Duration
	simulated    bool

	// observation is how long a state must last to count as stable. watch is how long the test checks that new configs
	// stay in place, which is longer than Ichor monitors a finished rollout.
	observation, watch time.Duration

	// inContainers is true if the nodes are containers. Those cannot be reset, so each replaced control-plane Machine uses
	// up a spare host.
	inContainers bool
	spares       int

	controlPlanes, workers int

	// downtimeAllowed is true once Ichor may reboot the only control-plane node.
	downtimeAllowed bool

	// machine is an additional host with two disks, or nil. readyTimeout must cover its reboot.
	machine      *machine
	readyTimeout time.Duration

	// storage is nil unless the Longhorn steps run. longhornInit holds more flags for their init.
	storage        storageSystem
	longhornInit   []string
	longhornClient client.Client
	spareManifest  []byte
}

// step runs one step as a subtest while it probes the endpoint.
func (r *run) step(t *testing.T, s step) {
	whole := r.Site
	t.Cleanup(func() { r.Site = whole })

	r.Site = &site.Site{Scenario: whole.For(t), T: t}
	r.SetDefaultEventuallyTimeout(r.timeout)
	r.SetDefaultEventuallyPollingInterval(time.Second)

	defer r.logPlans()()

	// The cluster has no endpoint before the first step.
	if s.name == createStep {
		s.do(r)

		return
	}

	started := time.Now()
	stop := probeEndpoint(r.Ctx, r.WorkloadConfig())

	defer func() {
		outage, err := stop()
		t.Logf("Duration: %v. Longest outage of the endpoint: %v", since(started), outage.Round(time.Second))

		if err != nil {
			t.Error(err)
		} else if outage > s.maxOutage && !r.downtimeAllowed {
			t.Errorf("the endpoint may be unavailable for at most %v", s.maxOutage)
		}
	}()

	s.do(r)
}

// logPlans logs each change of the summary of node operations, until the returned function is called.
func (r *run) logPlans() (stop func()) {
	var (
		logger sync.WaitGroup
		last   string
	)

	ctx, cancel := context.WithCancel(r.Ctx)
	started := time.Now()

	logger.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if summary, err := plantest.ReadSummary(ctx, r.Client, r.Cluster()); err == nil && summary.Message != last {
				last = summary.Message
				r.T.Logf("%v %s: %s", since(started), summary.Reason, summary.Message)
			}
		}, time.Second)
	})

	return func() {
		cancel()
		logger.Wait()
	}
}

func (r *run) init(controlPlanes []string, flags ...string) string {
	flags = append(flags, "--control-plane", strings.Join(controlPlanes, ","), "--vip", r.vip, "--kubernetes-version", *fromKubernetes)

	// Drop the per-host flags of hosts that are not part of this call, because `clusterctl ichor init` rejects them.
	for each := range strings.FieldsSeq(*initFlags) {
		_, choice, _ := strings.Cut(each, "=")
		address, _, isChoice := strings.Cut(choice, "=")

		if !isChoice || slices.Contains(strings.Split(strings.Join(flags, ","), ","), address) {
			flags = append(flags, each)
		}
	}

	return r.Init(flags...)
}

func (r *run) create() {
	if *patches != "" {
		r.Apply(*patches)
	}

	r.controlPlanes = *controlPlanesFlag
	r.workers = *workersFlag
	size := r.controlPlanes + r.workers

	r.Apply(r.init(r.addresses[:r.controlPlanes], "--worker", strings.Join(r.addresses[r.controlPlanes:size], ",")))
	r.settle()

	for i, address := range r.addresses[size:] {
		r.applyReplacing(filepath.Join(r.init([]string{address}), "host-c-cp-1.yaml"), "c-cp-1", fmt.Sprint("c-spare-", i+1))
	}
}

func (r *run) settle() {
	r.T.Helper()
	r.Settled(r.controlPlanes)
	r.UpToDate(r.controlPlanes + r.workers)
}

func (r *run) before114() bool {
	return scenario.Get(r, cluster, &bootstrapv1.TalosClusterConfig{}).Spec.Talos.ConfigContract < "v1.14"
}

// apply creates a TalosConfigPatch for a role. Its document is before114 or since114, depending on whether the
// cluster's config contract is older than Talos 1.14.
func (r *run) apply(name string, role bootstrapv1.MachineRole, before114, since114 string) {
	text := since114
	if r.before114() {
		text = before114
	}

	var document machineconfigv1alpha1.Document

	r.Expect(yaml.UnmarshalStrict([]byte(text), &document)).To(Succeed())
	r.Create(builder.Patch(cluster, name, document).Role(role).With(func(patch *bootstrapv1.TalosConfigPatch) {
		// Ichor's own checks would otherwise reject the harmful patch before any node sees it.
		patch.Annotations = map[string]string{bootstrapv1.AllowAnnotation: "component-config,firewall"}
	}))
}

// isUndone waits until a patch has failed, and then deletes it.
func (r *run) isUndone(name string, parts ...string) {
	r.AwaitCondition(&controlplanev1.TalosControlPlane{}, controlPlane, controlplanev1.NodeOperationsCondition, metav1.ConditionFalse, append(parts, "reverted the change")...)
	r.Delete(&bootstrapv1.TalosConfigPatch{}, name)
	r.settle()
}

func (r *run) patch() {
	r.apply("label", bootstrapv1.MachineRoleWorker,
		`{kind: Config, config: {machine: {nodeLabels: {example.com/rack: r1}}}}`,
		`{kind: KubeNodeConfig, kubeNodeConfig: {labels: {example.com/rack: r1}}}`)

	r.Eventually(func() (map[string]string, error) {
		node := &corev1.Node{}
		err := r.Workload().Get(r.Ctx, client.ObjectKey{Name: "c-worker-1"}, node)

		return node.Labels, err
	}).Should(HaveKeyWithValue("example.com/rack", "r1"))
	r.settle()
}

func (r *run) harmfulPatch() {
	r.apply("harmful", bootstrapv1.MachineRoleControlPlane,
		"{kind: Config, config: {cluster: {apiServer: {authorizationConfig: [{"+authorizer+"}]}}}}",
		"{kind: KubeAuthorizerConfig, kubeAuthorizerConfig: {"+authorizer+"}}")
	r.isUndone("harmful", missingFile)
}

// tryMode applies a change that cuts the worker off from Ichor, so that only Talos' try mode can undo it.
func (r *run) tryMode() {
	const firewall = `{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}`

	r.apply("firewall", bootstrapv1.MachineRoleWorker, firewall, firewall)
	r.isUndone("firewall", "NetworkDefaultActionConfig")
}

func (r *run) upgradeKubernetes() {
	if *toKubernetes == "" {
		r.T.Skip("-upgrade-kubernetes is empty")
	}

	object := &controlplanev1.TalosControlPlane{}
	r.Patch(object, controlPlane, func() { object.Spec.Version = *toKubernetes })
	r.settle()
}

func (r *run) useSpare() {
	if r.inContainers && r.spares == 0 {
		r.T.Skip("a container cannot be reset, so this step needs a spare one in HOSTS")
	}

	r.spares--
}

func (r *run) replaceControlPlane() {
	r.useSpare()

	r.Delete(&clusterv1.Machine{}, r.MachineOn("c-cp-1"))
	r.settle()
}

// scaleDown shrinks the control plane, so that the restore needs only one spare host.
func (r *run) scaleDown() {
	if !r.inContainers {
		r.T.Skip("only containers need a smaller control plane for the restore")
	}

	object := &controlplanev1.TalosControlPlane{}
	r.Patch(object, controlPlane, func() { object.Spec.Replicas = new(int32(1)) })
	r.controlPlanes = 1
	r.settle()
}

// restore is skipped in CI, where TestRunningClusterIsRolledBackToAnEtcdSnapshot restores a snapshot of a real etcd.
func (r *run) restore() {
	if tier.Virtual {
		r.T.Skip("only a snapshot of a real etcd contains keys")
	}

	r.useSpare()

	// Pause the invariants that are checked on the simulator: a restore discards etcd, and all control-plane nodes with it.
	for _, invariant := range []invariants.Invariant{invariants.Quorum, invariants.Disturbances, invariants.Bootstrap} {
		r.Watch.Pause(invariant)
	}

	file := filepath.Join(r.T.TempDir(), "snapshot")
	marker := func(name string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name}}
	}
	find := func(name string) error {
		return r.Workload().Get(r.Ctx, client.ObjectKeyFromObject(marker(name)), marker(name))
	}

	r.Eventually(func() error { return client.IgnoreAlreadyExists(r.Workload().Create(r.Ctx, marker("before"))) }).Should(Succeed())

	output, exit := r.Ichor("etcd", "snapshot", file)
	r.Expect(exit).To(BeZero(), output)
	r.Expect(r.Workload().Create(r.Ctx, marker("after"))).To(Succeed())

	output, _ = r.Ichor("etcd", "restore", file)
	_, confirmation, found := strings.Cut(strings.TrimSpace(output), "--confirm=")
	r.Expect(found).To(BeTrue(), output)

	output, exit = r.Ichor("etcd", "restore", file, "--confirm", confirmation, "--timeout", r.timeout.String())
	r.Expect(exit).To(BeZero(), output)
	r.settle()
	r.Eventually(find).WithArguments("before").Should(Succeed())
	r.Expect(find("after")).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
}

// reset returns all machines to maintenance mode, ready for the next run.
func (r *run) reset() {
	if r.inContainers {
		r.T.Skip("a container cannot be reset; remove the containers and their volumes")
	}

	r.Watch.Pause(invariants.Quorum)
	r.Watch.Pause(invariants.Disturbances)

	for _, host := range r.Hosts() {
		r.Patch(&host, host.Name, func() { host.Spec.Release.Policy = infrastructurev1.ReleaseReset })
	}

	r.Delete(&clusterv1.Cluster{}, cluster)

	for _, host := range r.Hosts() {
		r.HostIs(host.Name, infrastructurev1.HostAvailable, infrastructurev1.AvailableReason)
	}
}

// runCommand runs the command of a flag with more arguments and environment variables.
func (r *run) runCommand(command string, environment []string, arguments ...string) {
	words := append(strings.Fields(command), arguments...)
	process := exec.CommandContext(r.Ctx, words[0], words[1:]...)
	process.Env = append(os.Environ(), environment...)

	output, err := process.CombinedOutput()
	r.Expect(err).NotTo(HaveOccurred(), "%s: %s", command, output)
}
