// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The etcd of Talos 1.14 dropped some flags. A warning names the flag and its replacement, both when a patch that sets
// it is created and when the patch's machines move to Talos 1.14. Talos 1.13 causes no warning.
func TestRemovedEtcdFlagsCauseWarnings(t *testing.T) {
	const (
		flags  = "documents: [{kind: Config, config: {cluster: {etcd: {extraArgs: {experimental-corrupt-check-time: [4h], experimental-enable-lease-checkpoint: ['true']}}}}}]"
		rename = "/cluster/etcd/extraArgs/experimental-corrupt-check-time: was removed in etcd 3.7, so etcd would not start on Talos 1.14: write corrupt-check-time"
		gate   = "/cluster/etcd/extraArgs/experimental-enable-lease-checkpoint: was removed in etcd 3.7, so etcd would not start on Talos 1.14: remove it"
	)

	t.Run("when the patch is created", func(t *testing.T) {
		g := NewWithT(t)
		g.Expect(admin.Create(t.Context(), object("TalosConfigPatch", "early-patch", "{layer: Role, role: ControlPlane, clusterName: early, "+flags+"}"), client.DryRunAll)).To(Succeed())
		g.Expect(warnings()).To(And(MatchRegexp("early-patch.*%s", rename), MatchRegexp("early-patch.*%s", gate)))

		// These patches must cause no warning: one is for workers, which run no etcd, and the other pins its own etcd image.
		for name, spec := range map[string]string{
			"early-worker": "{layer: Role, role: Worker, clusterName: early, documents: [{kind: Config, config: {machine: {sysctls: {vm.max_map_count: '262144'}}}}]}",
			"early-image":  "{layer: Role, role: ControlPlane, clusterName: early, documents: [{kind: Config, config: {cluster: {etcd: {image: 'registry.k8s.io/etcd:v3.6.8', extraArgs: {experimental-memory-mlock: ['true']}}}}}]}",
		} {
			g.Expect(admin.Create(t.Context(), object("TalosConfigPatch", name, spec), client.DryRunAll)).To(Succeed())
			g.Expect(warnings()).NotTo(ContainSubstring(name))
		}
	})

	// Each case has its own cluster and patch name, so that a warning can be attributed to the case that caused it.
	warningFor := func(name string) string { return name + ".*" + rename }
	stage := func(t *testing.T, name string, patched bool) {
		t.Helper()

		cluster := &clusterv1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
			Spec: clusterv1.ClusterSpec{
				ControlPlaneRef:      clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: name},
				ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "192.0.2.1", Port: 6443}, Paused: new(true),
			},
		}
		create(t, cluster)

		if patched {
			create(t, object("TalosConfigPatch", name, "{layer: Role, role: ControlPlane, clusterName: "+name+", "+flags+"}"))
		}
	}

	for name, test := range map[string]struct {
		kind, before, after string
		patched, warned     bool
	}{
		"cluster-goes-on":       {kind: "TalosClusterConfig", before: "{clusterName: cluster-goes-on, talos: {version: v1.13.4}}", after: "{clusterName: cluster-goes-on, talos: {version: v1.14.1}}", patched: true, warned: true},
		"cluster-begins-there":  {kind: "TalosClusterConfig", after: "{clusterName: cluster-begins-there, talos: {version: v1.14.1}}", patched: true, warned: true},
		"cluster-pool-goes-on":  {kind: "TalosClusterConfig", before: "{clusterName: cluster-pool-goes-on, talos: {version: v1.13.4}}", after: "{clusterName: cluster-pool-goes-on, talos: {version: v1.13.4, configContract: v1.13, pools: [{name: canary, version: v1.14.1, machineSelector: {}}]}}", patched: true, warned: true},
		"cluster-stays":         {kind: "TalosClusterConfig", before: "{clusterName: cluster-stays, talos: {version: v1.13.4}}", after: "{clusterName: cluster-stays, talos: {version: v1.13.5}}", patched: true, warned: false},
		"cluster-without-flags": {kind: "TalosClusterConfig", after: "{clusterName: cluster-without-flags, talos: {version: v1.14.1}}", patched: false, warned: false},
		"plane-goes-on":         {kind: "TalosControlPlane", before: controlPlane(", talosConfigSpec: {configContract: v1.13}"), after: controlPlane(", talosConfigSpec: {configContract: v1.14}"), patched: true, warned: true},
		"plane-begins-there":    {kind: "TalosControlPlane", after: controlPlane(", talosConfigSpec: {configContract: v1.14}"), patched: true, warned: true},
		"plane-stays":           {kind: "TalosControlPlane", before: controlPlane(", talosConfigSpec: {configContract: v1.13}"), after: controlPlane(", talosConfigSpec: {configContract: v1.13, platform: Cloud}"), patched: true, warned: false},
		"plane-without-flags":   {kind: "TalosControlPlane", after: controlPlane(", talosConfigSpec: {configContract: v1.14}"), patched: false, warned: false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			stage(t, name, test.patched)

			if test.before != "" {
				before := object(test.kind, name, test.before)
				before.SetAnnotations(map[string]string{clusterv1.PausedAnnotation: ""})
				create(t, before)
			}

			// ask creates or updates the object in a dry run and returns the API server's warnings. Callers poll it, because the
			// webhook's caches may not have the Cluster and the patch yet. They match the warning's prefix to exclude warnings
			// about the patch itself.
			ask := func() string {
				if test.before == "" {
					g.Expect(admin.Create(t.Context(), object(test.kind, name, test.after), client.DryRunAll)).To(Succeed())
				} else {
					g.Expect(admin.Patch(t.Context(), object(test.kind, name, "{}"), mergePatch("{spec: "+test.after+"}"), client.DryRunAll)).To(Succeed())
				}

				return warnings()
			}

			if test.warned {
				g.Eventually(ask, time.Minute, 100*time.Millisecond).Should(MatchRegexp("control-plane configs will fail to render after this change because of .*" + warningFor(name)))

				return
			}

			g.Consistently(ask, 2*time.Second, 200*time.Millisecond).ShouldNot(MatchRegexp("because of .*" + name))
		})
	}

	// A patch that the control plane references applies regardless of its targets.
	t.Run("a patch by reference", func(t *testing.T) {
		g := NewWithT(t)
		create(t, object("TalosConfigPatch", "referred", "{layer: Pool, "+flags+"}"))
		g.Expect(admin.Create(t.Context(), object("TalosControlPlane", "referring",
			controlPlane(", talosConfigSpec: {configContract: v1.14, patchRefs: [{name: referred}]}")), client.DryRunAll)).To(Succeed())
		g.Expect(warnings()).To(MatchRegexp("spec.talosConfigSpec.configContract: .* because of .*" + warningFor("referred")))
	})
}
