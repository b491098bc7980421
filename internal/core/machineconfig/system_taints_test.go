// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

func tainted(in machineconfig.Input, keys ...string) machineconfig.Input {
	for _, key := range keys {
		in.Machine.Taints = append(in.Machine.Taints, clusterv1.MachineTaint{
			Key: key, Effect: corev1.TaintEffectNoSchedule, Propagation: clusterv1.MachineTaintPropagationAlways,
		})
	}

	return in
}

// The kubelet applies registerWithTaints only when it registers a Node, so a new taint must not change a running
// worker's config. running lists the taints in the node's config, specified those of its Machine, and want those that
// the render keeps.
func TestARunningWorkerRegistersOnlyThePermanentTaintsThatItHadAndStillHas(t *testing.T) {
	t.Parallel()

	for _, contract := range []string{"v1.12", "v1.14"} {
		t.Run(contract, func(t *testing.T) {
			plain := input(t, contract, asWorker)

			for name, tc := range map[string]struct{ running, specified, want []string }{
				"booted by an earlier release": {specified: []string{"gpu"}},
				"unchanged":                    {running: []string{"gpu", "ssd"}, specified: []string{"ssd", "gpu"}, want: []string{"gpu", "ssd"}},
				"added":                        {running: []string{"gpu"}, specified: []string{"gpu", "ssd"}, want: []string{"gpu"}},
				"removed":                      {running: []string{"gpu", "ssd"}, specified: []string{"ssd"}, want: []string{"ssd"}},
				"last one removed":             {running: []string{"gpu"}},
			} {
				got := mustRender(t, onNode(t, tainted(plain, tc.specified...), tainted(plain, tc.running...)))
				NewWithT(t).Expect(got.Hash).To(Equal(mustRender(t, tainted(plain, tc.want...)).Hash), "%s on %s", name, contract)
			}
		})
	}
}

// The Machine has the taints gpu and ssd, and a patch already lists gpu in registerWithTaints. A new node's config must
// list each once. A node that already runs the patch must keep its config.
func TestPermanentTaintsJoinThoseOfAPatchWithoutRepeatingThem(t *testing.T) {
	t.Parallel()

	const own = "{registerWithTaints: [{key: gpu, effect: NoSchedule}]}"

	legacy := legacySpec("machine: {kubelet: {extraConfig: " + own + "}}")

	for name, tc := range map[string]struct{ contract, spec string }{
		"legacy":                         {"v1.13", legacy},
		"document":                       {"v1.14", "documents: [{kind: KubeletConfig, kubeletConfig: {config: " + own + "}}]"},
		"legacy instead of the document": {"v1.14", legacy + ", deletions: [{kind: KubeletConfig}]"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			patched := withPatch(t, input(t, tc.contract, asWorker), allowNoRule, tc.spec)
			in := tainted(patched, "gpu", "ssd")

			config := string(mustRender(t, in).Bytes)
			g.Expect(strings.Count(config, "key: gpu\n")).To(Equal(1), name)
			g.Expect(strings.Count(config, "key: ssd\n")).To(Equal(1), name)
			g.Expect(mustRender(t, onNode(t, in, patched)).Hash).To(Equal(mustRender(t, patched).Hash), "%s: a running node", name)
		})
	}
}
