// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// When many Machines change, the status of each patch must be computed in batches, not once per Machine. A patch may be
// reconciled at most twice per batching delay (settle): once to start the wait, and once to compute. w.counts waits
// until a patch reports how many machines it selects, and how many run it.
func TestChangeIsEvaluatedOnceForAllPatches(t *testing.T) {
	// The many renders would delay the status updates that other tests wait for.
	w := newWorldAlone(t)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)

	patches, machines := tier.Pick(5, 20), tier.Pick(15, 30)

	var running []string

	for i := range patches {
		w.create(strings.NewReplacer("name: sysctls", fmt.Sprint("name: p", i), "vm.max_map_count", fmt.Sprint("kernel.x", i)).Replace(patchYAML))
		running = append(running, fmt.Sprintf(`{"kind":"TalosConfigPatch","name":"p%d","generation":1,"layer":"Cluster"}`, i))
	}

	changeEachMachine := func(applied int, change func(name string)) {
		began := time.Now()
		logged := logs.size()

		for i := range machines {
			change(fmt.Sprint("w-", i))
		}

		for i := range patches {
			w.counts(fmt.Sprint("p", i), int32(1+machines), int32(applied))
		}

		reconciles := func(kind string) int {
			return occurrences(logs.lines(logged), `"Reconciling"`, " "+kind+`="`+w.namespace+"/")
		}
		ofPatches := reconciles("TalosConfigPatch")
		ofConfig := reconciles("TalosClusterConfig")
		limit := 2 * (int(time.Since(began)/settle) + 2)
		w.Expect(ofPatches).To(And(BeNumerically(">=", patches), BeNumerically("<=", patches*limit)))
		w.Expect(ofConfig).To(BeNumerically("<=", limit))
	}

	// The first render creates the Cluster's own Secrets. Each of them reconciles the TalosClusterConfig at once, which is
	// not a cost per Machine.
	w.machineOf("first")
	w.ready("first")
	w.rests()

	// Create the Machines, and then record that each runs all patches.
	changeEachMachine(0, w.machineOf)
	changeEachMachine(machines, func(name string) {
		machine := &clusterv1.Machine{}
		w.change(machine, name, func() {
			metav1.SetMetaDataAnnotation(&machine.ObjectMeta, bootstrapv1.RunningInputsAnnotation, "["+strings.Join(running, ",")+"]")
		})
	})

	// An edit of one patch writes only that patch's status.
	since := w.rests()
	patch := &bootstrapv1.TalosConfigPatch{}
	w.change(patch, "p0", func() { patch.Spec.Documents[0].SysctlConfig.Params["kernel.x0"] = "2" })
	w.counts("p0", int32(1+machines), 0)
	w.rests()
	w.Expect(occurrences(since(), "PATCH talosconfigpatches")).To(Equal(1), "the status of the others is unchanged")
}

// Many Clusters share one TalosClusterConfig. When one Cluster's Secret changes, the manager must not check the other
// Clusters again.
func TestSecretChangeRechecksOnlyItsOwnCluster(t *testing.T) {
	const clusters = 10

	w := newWorld(t)
	bundle := w.otherBundle()

	for i := range clusters {
		name := fmt.Sprint("c-", i)
		owner := &clusterv1.Cluster{}
		w.create(strings.ReplaceAll(clusterYAML, "name: c", "name: "+name))
		w.get(owner, name)

		secret, err := secrets.BundleSecret(owner, bundle, version.Newest())
		w.Expect(err).NotTo(HaveOccurred())
		w.Expect(admin.Create(t.Context(), secret)).To(Succeed())
		w.seen(secret)
	}

	w.create(strings.Replace(clusterConfigYAML, "clusterName: c", "clusterSelector: {}", 1))
	w.reports("c", bundleOK, "True", "Available")

	since := w.rests()
	w.Expect(occurrences(traffic.in(w.namespace), "GET secrets/")).To(BeNumerically("<=", 2*clusters))

	for _, step := range []struct{ content, status, reason string }{{"nonsense", "False", "Invalid"}, {encode(w, bundle), "True", "Available"}} {
		secret := &corev1.Secret{}
		w.change(secret, "c-0-talos", func() { secret.Data[secrets.BundleKey] = []byte(step.content) })
		w.reports("c", bundleOK, step.status, step.reason)

		// When the manager's caches disagree about a Secret, it reads only that Secret from the API server.
		next := w.rests()
		w.Expect(occurrences(since(), "GET secrets/")).To(BeNumerically("<=", 2))
		w.Expect(occurrences(since(), "PATCH talosclusterconfigs")).To(Equal(1))

		since = next
	}
}
