// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// configMaps returns a manifest with a ConfigMap for each NAME=VALUE.
func configMaps(settings ...string) string {
	var manifest strings.Builder

	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		fmt.Fprintf(&manifest, "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: default}, data: {value: %q}}\n", name, value)
	}

	return manifest.String()
}

func inlineManifest(name string, settings ...string) string {
	return fmt.Sprintf("{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: %s, manifest: %q}}", name, configMaps(settings...))
}

func externalManifest(name, url string) string {
	return fmt.Sprintf("{kind: KubeExternalManifestConfig, kubeExternalManifestConfig: {name: %s, url: %q}}", name, url)
}

func editManifests(c *bubble.Cluster, documents ...string) {
	bubble.Edit(c, "manifests", &bootstrapv1.TalosConfigPatch{}, func(patch *bootstrapv1.TalosConfigPatch) {
		patch.Spec = c.NewPatch("manifests", "cp", documents...).Spec
	})
}

// convergesTo requires that the namespace default ends with exactly these settings.
func convergesTo(c *bubble.Cluster, settings ...string) {
	c.T.Helper()
	c.Converge()
	c.Expect(settingsOf(c)).To(ConsistOf(settings))
}

func settingsOf(c *bubble.Cluster) []string {
	list := &corev1.ConfigMapList{}
	bubble.Must(c.Kubernetes.List(c.Ctx, list, client.InNamespace(metav1.NamespaceDefault)))

	var found []string

	for _, item := range list.Items {
		if value, ok := item.Data["value"]; ok {
			found = append(found, item.Name+"="+value)
		}
	}

	return found
}

func prune(spec *controlplanev1.NodeOperationsSpec) { spec.PruneManifests = new(true) }

var manifestStories = map[string]bubble.Story{
	"inline-manifest": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.Patch("manifests", "cp", inlineManifest("app", "a=1", "b=1", "c=1", "moved=1", "helm=1"))
		convergesTo(c, "a=1", "b=1", "c=1", "moved=1", "helm=1")

		adopted := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"annotations":{"meta.helm.sh/release-name":"app"}}}`))
		bubble.Must(c.Kubernetes.Patch(c.Ctx, &corev1.ConfigMap{ObjectMeta: bubble.InDefault("helm")}, adopted))

		editManifests(c, inlineManifest("app", "a=2", "c=1", "moved=1", "helm=2"))
		convergesTo(c, "a=2", "b=1", "c=1", "moved=1", "helm=1")
		c.Expect(c.Events()).To(ContainElement(HaveSuffix("another tool manages them: ConfigMap helm (Helm)")))

		c.Configure(prune)
		editManifests(c, inlineManifest("app", "a=2"), inlineManifest("other", "moved=2"))
		convergesTo(c, "a=2", "b=1", "moved=2", "helm=1")
	}),
	"shared-object": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.Patch("manifests", "cp", inlineManifest("first", "a=1"), inlineManifest("second", "a=2", "b=1"))
		convergesTo(c, "a=1", "b=1")

		// A manifest that cannot be downloaded does not hold up the others.
		editManifests(c, inlineManifest("first", "a=1"), inlineManifest("second", "a=3", "b=2"), externalManifest("third", "https://example.com/typo"))
		c.Reports(bubble.Stuck, "step SyncManifests", "has not downloaded manifest third")

		editManifests(c, inlineManifest("first", "a=1"), inlineManifest("second", "a=3", "b=2"))
		convergesTo(c, "a=1", "b=2")
	}),
	"extra-manifest": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.World.Publish("https://example.com/v1", configMaps("a=1", "b=1"))
		c.World.Publish("https://example.com/v2", configMaps("a=2"))
		c.World.Publish("https://mirror.example.com/v2", configMaps("a=2"))
		c.Configure(prune)

		c.Patch("manifests", "cp", externalManifest("app", "https://example.com/v1"))
		convergesTo(c, "a=1", "b=1")

		editManifests(c, externalManifest("app", "https://example.com/v2"))
		convergesTo(c, "a=2")

		// The transcript has the warning that the content may be old.
		editManifests(c, externalManifest("app", "https://mirror.example.com/v2"))
		convergesTo(c, "a=2")

		// Nothing is pruned while the successor is missing.
		editManifests(c, externalManifest("next", "https://example.com/typo"))
		c.Reports(bubble.Stuck, "step SyncManifests", "has not downloaded manifest next")
		bubble.Must(c.Kubernetes.Get(c.Ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "a"}, &corev1.ConfigMap{}))

		editManifests(c, externalManifest("next", "https://example.com/v1"))
		convergesTo(c, "a=1", "b=1")
	}),
}

// The objects in the workload cluster must follow edits of the inline and downloaded manifests in its machine configs.
// Each story has its own assertions, must end with all nodes up to date, and must match the steps and calls in
// testdata/NAME.golden.
func TestManifestsStayCurrent(t *testing.T) { bubble.Tell(t, manifestStories) }

// Each "name=value" is a ConfigMap in the manifest, and "a=bad" causes the harm. The take-back must restore a, and also
// the ConfigMap named left, which an earlier edit had dropped from the manifest but not from the cluster. The new
// ConfigMap stays, with a warning that tells how to delete it.
func TestHarmfulManifestIsRestored(t *testing.T) {
	for name, harm := range map[string]func(*bubble.Cluster, bool){
		"it breaks the endpoint":  func(c *bubble.Cluster, on bool) { c.Network.EndpointDown.Store(on) },
		"it breaks only a worker": func(c *bubble.Cluster, on bool) { c.Node("w1").SetFaults(talossim.Faults{NodeNotReady: on}) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
				c.Patch("manifests", "cp", inlineManifest("app", "a=good", "left=1"))
				c.Converge()
				editManifests(c, inlineManifest("app", "a=good"))
				convergesTo(c, "a=good", "left=1")
				c.RunFor(2 * time.Minute)

				c.EachTick(func() { harm(c, slices.Contains(settingsOf(c), "a=bad")) })
				editManifests(c, inlineManifest("app", "a=bad", "left=2", "new=1"))
				c.Reports(controlplanev1.OperationFailedReason, "Ichor reverted the change")
				c.Expect(settingsOf(c)).To(ConsistOf("a=good", "left=1", "new=1"))
				c.Expect(c.Plan().Warnings).To(ConsistOf("The take-back restored ConfigMap default/left", HaveSuffix("kubectl delete -n default configmap/new")))

				editManifests(c, inlineManifest("app", "a=good"))
			})
		})
	}
}

// The manifest's URL changes but its content does not, which is also how a failed download looks. The ConfigMap "moves"
// may have moved into the new download, so it must not be pruned.
func TestNothingIsPrunedWhileADownloadMayHaveFailed(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		// After a failed download, Talos keeps the old content.
		c.World.Publish("https://example.com/v1", configMaps("a=1"))
		c.World.Publish("https://example.com/v2", configMaps("a=1"))
		c.Configure(prune)

		c.Patch("manifests", "cp", externalManifest("app", "https://example.com/v1"), inlineManifest("extra", "moves=1"))
		convergesTo(c, "a=1", "moves=1")

		editManifests(c, externalManifest("app", "https://example.com/v2"))
		convergesTo(c, "a=1", "moves=1")
	})
}

const agentManifest = `{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: agent, manifest: "---\n` +
	`{apiVersion: apps/v1, kind: Deployment, metadata: {name: agent, namespace: default}, spec: {selector: {matchLabels: {app: agent}}, ` +
	`template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: agent, image: agent}]}}}}"}}`

// A patch with two manifests adds a Deployment and overwrites an existing ConfigMap. The endpoint fails only after all
// three nodes have it. The take-back must delete the Deployment, restore the ConfigMap, and report both until the patch
// is deleted.
func TestTakeBackFromThreeNodesRemovesTheNewWorkloadAndRestoresTheOverwrittenObject(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		bubble.Must(c.Kubernetes.Create(c.Ctx, &corev1.ConfigMap{ObjectMeta: bubble.InDefault("cni"), Data: map[string]string{"value": "good"}}))
		c.RunFor(time.Minute)

		c.TakesBack(func() {
			c.Lock("cp3")
			c.Patch("manifests", "cp", agentManifest, inlineManifest("cni", "cni=bad"))
			c.RunFor(2 * time.Minute)
			c.Unlock("cp3")
			c.Converge()
			c.EachTick(func() { c.Network.EndpointDown.Store(slices.Contains(settingsOf(c), "cni=bad")) })
		}, "the control-plane endpoint")

		c.Expect(settingsOf(c)).To(ConsistOf("cni=good"))
		c.Expect(c.Plan().Warnings).To(ContainElements("The take-back restored ConfigMap default/cni", "The take-back removed Deployment default/agent"))

		c.DeletePatch("manifests")
		c.RunUntil("the warnings have ended", func() bool { return len(c.Plan().Warnings) == 0 })
	})
}

func TestNewWorkloadThatNeverBecomesReadyHasAWarningUntilItIsGone(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.CanaryPod.Mode = controlplanev1.CanaryPodDisabled })
		c.Patch("manifests", "cp", strings.Replace(agentManifest, "Deployment", "StatefulSet", 1)) // The simulator runs no StatefulSet.
		c.RunUntil("the plan warns", func() bool { return len(c.Plan().Warnings) > 0 })
		c.Expect(c.Plan().Warnings).To(ConsistOf(ContainSubstring("StatefulSet default/agent is not available")))
		c.Converge()

		bubble.Must(c.Kubernetes.Delete(c.Ctx, &appsv1.StatefulSet{ObjectMeta: bubble.InDefault("agent")}))
		c.RunUntil("the warning has ended", func() bool { return len(c.Plan().Warnings) == 0 })
	})
}
