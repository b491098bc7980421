// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"
	testclock "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// namespace is where the tests install Longhorn. It differs from Longhorn's default, so that the adapter has to discover it.
const namespace = "storage"

// realCRDs names the variable with the directory of Longhorn's CRDs.
const realCRDs = "ICHOR_LONGHORN_CRDS"

// testAdapter checks Ichor's reads and writes of Longhorn's objects against a real API server. Here that server has the
// CRDs of the Longhorn simulator, which need no download.
func TestAdapterWorksWithSimulatedCRDs(t *testing.T) {
	if os.Getenv(realCRDs) != "" {
		tier.OnlyLong(t) // TestAdapterWorksWithRealCRDs runs the same steps.
	}

	t.Parallel()

	crds, err := longhornsim.CRDs()
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	testAdapter(t, crds)
}

// testAdapter checks Ichor's reads and writes of Longhorn's objects against a real API server. Here that server has
// Longhorn's own CRDs, so a field that does not match their schema fails the test.
func TestAdapterWorksWithRealCRDs(t *testing.T) {
	t.Parallel()

	dir := os.Getenv(realCRDs)
	if dir == "" {
		tier.Missing(t, "set "+realCRDs+" to a directory with Longhorn's CRDs")
	}

	crds, err := harness.ReadCRDs(dir)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	testAdapter(t, crds)
}

// check runs `clusterctl ichor storage check` and returns its exit status and output.
func check(kubeconfig, node string, more ...string) string {
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	arguments := []string{"clusterctl-ichor", "storage", "check", "--for", "reboot", "--node", node, "--kubeconfig", kubeconfig}
	code := cli.Main(append(arguments, more...), "test", streams)

	return fmt.Sprintf("%d %s%s", code, out, errOut)
}

func testLocalVolume(t *testing.T, cluster *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	c := cluster.Client()

	node := storagetest.Node("plain")
	volume, claim := storagetest.LocalVolume("db", node.Name)
	g.Expect(errors.Join(c.Create(ctx, node), c.Create(ctx, volume), c.Create(ctx, claim))).To(Succeed())

	for flags, want := range map[string]string{
		"--for reboot":                       "^0 ",
		"--for delete":                       "(?s)^1 .*LocalVolume: claim default/db",
		"--for delete --ignore localVolumes": "^0 ",
		"--for delete --disposable-storage-classes local-path": "^0 ",
		"--ignore rook": "^2 .*must be localVolumes or ceph",
	} {
		g.Expect(check(cluster.KubeconfigPath(), node.Name, strings.Fields(flags)...)).To(MatchRegexp(want), flags)
	}

	g.Expect(c.Delete(ctx, node)).To(Succeed())
}

func testAbsence(t *testing.T, cluster *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	c := cluster.Client()
	reasons := func() []storage.Reason {
		return longhornapi.Source{Reader: c, Config: cluster.Config()}.Read(ctx, namespace).Reboot(storage.Request{Node: "a"}).Reasons
	}

	g.Expect(reasons()).To(ConsistOf(storage.ReasonNotInstalled))
	g.Expect(check(cluster.KubeconfigPath(), "a")).To(MatchRegexp(`(?s)^3 .*selects the workload cluster`))
	testLocalVolume(t, cluster)

	g.Expect(c.Create(ctx, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "orphan"}, Spec: corev1.PersistentVolumeSpec{
		Capacity: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "driver.longhorn.io", VolumeHandle: "orphan"}},
	}})).To(Succeed())
	g.Expect(reasons()).To(ConsistOf(storage.ReasonUnreadable))

	crds, err := longhornsim.CRDs()
	g.Expect(err).NotTo(HaveOccurred())

	volumes := crds[len(crds)-1].DeepCopy()
	volumes.Spec.Versions[0].Name = "v9"
	g.Expect(cluster.InstallCRDs(ctx, volumes)).To(Succeed())
	g.Expect(reasons()).To(ConsistOf(storage.ReasonUnknownVersion))
	g.Expect(c.Delete(ctx, volumes)).To(Succeed())
	g.Eventually(reasons, time.Minute).Should(ConsistOf(storage.ReasonUnreadable))
}

// smallPages makes every list span several pages.
type smallPages struct{ next http.RoundTripper }

func (p smallPages) RoundTrip(request *http.Request) (*http.Response, error) {
	if query := request.URL.Query(); query.Get("limit") == "500" {
		query.Set("limit", "3")

		request = request.Clone(request.Context())
		request.URL.RawQuery = query.Encode()
	}

	return p.next.RoundTrip(request)
}

type fixture struct {
	*WithT
	*longhornsim.Sim

	ctx    context.Context
	c      client.Client
	config *rest.Config
}

func (f fixture) read() *longhorn.State {
	return longhornapi.Source{Reader: f.c, Config: f.config}.Read(f.ctx, storage.LonghornDefaultNamespace)
}

func (f fixture) must(errs ...error) { f.ExpectWithOffset(1, errs).To(HaveEach(Succeed())) }

func (f fixture) scheduling(name string) longhornapi.Scheduling {
	node := &lh.Node{}
	f.must(f.c.Get(f.ctx, client.ObjectKey{Namespace: namespace, Name: name}, node))

	return longhornapi.Scheduling{AllowScheduling: node.Spec.AllowScheduling, EvictionRequested: node.Spec.EvictionRequested}
}

func testAdapter(t *testing.T, crds []*apiextensionsv1.CustomResourceDefinition) {
	cluster := harness.ForTest(t, harness.Options{})
	t.Run("absence", func(t *testing.T) { testAbsence(t, cluster) })

	f := fixture{WithT: NewWithT(t), ctx: t.Context()}
	f.must(cluster.InstallCRDs(f.ctx, crds...))

	var err error

	f.Sim, err = longhornsim.Start(f.ctx, longhornsim.Options{
		Config: cluster.Config(), Namespace: namespace, ExistingCRDs: true, Manual: true, Workloads: true,
		Clock: testclock.NewFakeClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)),
	})
	f.must(err)
	t.Cleanup(func() { f.must(f.Stop()) })

	f.config = rest.CopyConfig(cluster.Config())
	f.config.Wrap(func(next http.RoundTripper) http.RoundTripper { return smallPages{next} })
	f.c, err = client.New(f.config, client.Options{Scheme: longhornsim.NewScheme(), FieldValidation: "Strict"})
	f.must(err)
	f.must(f.AddNodes(f.ctx, longhornsim.NewNode("a"), longhornsim.NewNode("b"), longhornsim.NewNode("c")), f.Create(f.ctx,
		longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"), longhornsim.NewVolume("idle").On("a", "b").FailedOn("a"),
		longhornsim.NewVolume("only").On("b").Claim("default", "cache")))

	unauthorized, err := cluster.UserKubeconfig("nobody")
	f.must(err)
	f.Expect(check(unauthorized, "a")).To(MatchRegexp(`(?s)^3 .*forbidden`))
	f.Expect(check(cluster.KubeconfigPath(), "a")).To(HavePrefix("0 "))
	f.Expect(check(cluster.KubeconfigPath(), "b")).To(MatchRegexp(`(?s)^1 .*claim default/cache`))

	f.testCache(t)
	f.testRestore()
	f.testHealing()
	f.testEviction()
	f.Expect(f.Violations()).To(BeEmpty())
	f.testCacheFailures(t)
}

func (f fixture) testRestore() {
	open := longhornapi.Scheduling{AllowScheduling: true}
	closed := longhornapi.Scheduling{}
	evicting := longhornapi.Scheduling{EvictionRequested: true}
	set := func(s longhornapi.Scheduling) error {
		return f.PatchNode(f.ctx, "c", func(spec *lh.NodeSpec) {
			spec.AllowScheduling = s.AllowScheduling
			spec.EvictionRequested = s.EvictionRequested
		})
	}
	evict := func() error { return longhornapi.RequestEviction(f.ctx, f.c, namespace, "c") }
	restore := func() error { return longhornapi.Restore(f.ctx, f.c, namespace, "c") }

	for _, original := range []longhornapi.Scheduling{evicting, closed, open} {
		f.must(set(original), evict(), evict())
		f.Expect(f.scheduling("c")).To(Equal(evicting))
		f.must(restore(), restore())
		f.Expect(f.scheduling("c")).To(Equal(original))
	}

	f.must(longhornapi.DisableScheduling(f.ctx, f.c, namespace, "c"), set(evicting), restore())
	f.Expect(f.scheduling("c")).To(Equal(evicting), "the user requested eviction meanwhile")

	f.must(set(closed), evict(), set(open), restore())
	f.Expect(f.scheduling("c")).To(Equal(open), "the user enabled scheduling meanwhile")

	f.must(evict())
	f.Expect(longhornapi.RestoreReplaced(f.ctx, f.c)).To(BeFalse())
	f.Expect(f.scheduling("c")).To(Equal(evicting), "the Node was not replaced")

	f.must(f.c.Delete(f.ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "c"}}), f.AddNodes(f.ctx, longhornsim.NewNode("c")))
	f.Expect(f.scheduling("c")).To(Equal(evicting), "the new Node inherits the Longhorn node")
	f.Expect(longhornapi.RestoreReplaced(f.ctx, f.c)).To(BeTrue())
	f.Expect(f.scheduling("c")).To(Equal(open))
}

func (f fixture) testHealing() {
	lag := func(on bool) error { return f.SetFaults(f.ctx, func(faults *model.Faults) { faults.StatusLags = on }) }

	f.must(f.UpgradeLonghorn(f.ctx), f.Advance(f.ctx, time.Minute))
	before := f.read().Baseline("a")

	f.must(lag(true), f.Reboot(f.ctx, "a"))
	f.Expect(f.read().Healed("a", before).Message()).To(ContainSubstring("has not restarted"))
	f.must(f.Cordon(f.ctx, "a", true), lag(false))
	f.Expect(f.read().Healed("a", before).Message()).To(ContainSubstring("uncordon"))
	f.must(f.Cordon(f.ctx, "a", false))
	f.Expect(f.read().Healed("a", before).Reasons).To(ConsistOf(storage.ReasonWaitingForRebuild))
	f.must(f.Advance(f.ctx, time.Minute))

	healed := f.read().Healed("a", before)
	f.Expect(healed.OK()).To(BeTrue(), healed.Message())
	f.Expect(healed.Warnings).To(ConsistOf(HavePrefix("idle: stays degraded")))
}

func (f fixture) testEviction() {
	request := storage.Request{Node: "a", Policy: storage.PolicyOf(nil)}

	f.must(f.CreateBackingImage(f.ctx, "base", 1<<30, "a"), f.SetFaults(f.ctx, func(faults *model.Faults) { faults.DeletionsLinger = true }))
	f.Expect(f.read().Delete(request)).To(And(HaveField("Eviction", storage.EvictionFeasible), HaveField("Reasons", ContainElement(storage.ReasonBackingImageOnNode))))

	f.RefuseAsSyncing(20)

	for range 20 {
		f.Expect(longhornapi.RequestEviction(f.ctx, f.c, namespace, "a")).To(MatchError(ContainSubstring("syncing")))
	}

	f.must(longhornapi.RequestEviction(f.ctx, f.c, namespace, "a"), f.Advance(f.ctx, 15*time.Minute))
	f.Expect(f.read().Delete(request).Message()).To(Equal("No volume blocks node a"))

	before := f.read().Baseline("a")
	f.must(f.WipeDisk(f.ctx, "a", "/var/lib/longhorn"), f.Reboot(f.ctx, "a"))
	f.Expect(f.read().Healed("a", before).Reasons).To(ConsistOf(storage.ReasonDiskChanged))
}
