// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"net/http"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const noBrokenTalos = "" // for RunCanaries: volumes attach on every Talos version

func noCanaryIsLeft(c *bubble.Cluster) {
	c.T.Helper()
	c.RunFor(5 * bubble.Tick)

	for _, list := range []client.ObjectList{&batchv1.JobList{}, &corev1.PodList{}} {
		bubble.Must(c.Kubernetes.List(c.Ctx, list, client.HasLabels{controlplanev1.CanaryPodLabel}))
		c.Expect(list).To(HaveField("Items", BeEmpty()))
	}
}

const otherSchedulerName = "{kind: KubeSchedulerConfig, kubeSchedulerConfig: {config: {profiles: [{schedulerName: bin-packing}]}}}"

// The canary is a test pod that Ichor starts on a changed node. placed lists the Nodes that ran one.
func TestCanaryStopsARolloutForHarmThatOnlyANewPodShows(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"canary-cannot-attach-a-volume": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			placed := c.RunCanaries(bubble.TalosNext) // no volume attaches on this version
			bubble.Must(c.Kubernetes.Create(c.Ctx, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "longhorn"}, Provisioner: longhornapi.CSIDriver}))

			for _, name := range []string{"w1", "w2"} {
				drivers := storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: longhornapi.CSIDriver, NodeID: name}}}
				bubble.Must(c.Kubernetes.Create(c.Ctx, &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: drivers}))
			}

			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
				spec.MaxUnavailableWorkers = new(intstr.FromString("100%"))
				spec.CanaryPod.TimeoutSeconds = 20
			})
			c.SetTalos("w", bubble.TalosNext)
			c.Stops("Machine w1", "cannot attach and write a volume of StorageClass longhorn")
			noCanaryIsLeft(c)
			c.StaysPut()
			c.Expect(*placed).To(ConsistOf("w1"))

			*placed = nil

			c.SetTalos("w", bubble.TalosLast)
			c.Converge()
			noCanaryIsLeft(c)
			c.Expect(*placed).To(HaveLen(1), "only the pool's first node runs the canary")
		}),
		"canary-cannot-resolve-names": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			c.Patch("first", "", `{kind: SysctlConfig, sysctlConfig: {params: {fs.aio-max-nr: "65537"}}}`) // no canary can run yet
			c.Converge()
			c.Expect(c.Plan().Warnings).To(ContainElement(ContainSubstring("the canary pod could not run: the cluster has not elected a kube-scheduler")))

			placed := c.RunCanaries(noBrokenTalos)
			c.Patch("second", "", bubble.Sysctl)
			c.Converge()
			c.Expect(*placed).To(HaveExactElements("cp1", "w1"), "a harmless change is tested once in each pool")

			c.TakesBack(func() { c.Patch("dns", "w", "{kind: KubeletConfig, kubeletConfig: {clusterDNS: [10.96.0.53]}}") }, "a new pod cannot resolve") // no DNS server has that address
			c.DeletePatch("dns")
			noCanaryIsLeft(c)
		}),
		"changed-scheduler-leads-only-on-the-last-node": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
			placed := c.RunCanaries(noBrokenTalos)
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.CanaryPod.TimeoutSeconds = 10 })

			c.TakesBack(func() { c.Patch("harm", "cp", otherSchedulerName) }, "kube-scheduler has not scheduled it")
			c.Expect(*placed).To(HaveExactElements("cp2", "cp3", "cp1"), "the scheduler of cp1 leads")
			c.DeletePatch("harm")
			c.Converge()

			c.Patch("harm", "cp2", otherSchedulerName)
			c.Converge()
			c.Expect(c.Plan().Warnings).To(ConsistOf(MatchRegexp("^Machine cp2: .*could not test these components, whose leader is on an unchanged node: kube-scheduler$")))
			noCanaryIsLeft(c)
		}),
		"changed-api-server-serves-no-jobs": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
			c.RunCanaries(noBrokenTalos)
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.CanaryPod.TimeoutSeconds = 10 })
			rejectIf(c, http.StatusNotFound, func(node *talossim.Node, r *http.Request) bool {
				return strings.HasPrefix(r.URL.Path, "/apis/batch/") && bubble.Runs("batch/v1=false")(node)
			})

			c.TakesBack(func() {
				c.Patch("harm", "cp", `{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {runtime-config: ["batch/v1=false"]}}}`)
			}, "failed to list the Jobs")
			c.DeletePatch("harm")
		}),
	})
}
