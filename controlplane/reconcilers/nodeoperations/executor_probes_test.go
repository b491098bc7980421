// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

func TestProbeThatCannotRunFailsOnlyIfItCouldBeforeTheChange(t *testing.T) {
	current := &nodeops.Record{ID: runningID}
	ranBefore := func(o *operation) { o.shared.baseline("w1", current).ran[health.ProbeAPIPort] = true }
	failedBefore := func(o *operation) { o.State.Record.Before.Failing = []string{health.ProbeAPIPort} }
	step := func(step nodeops.Step) func(*operation) { return func(o *operation) { o.State.Record.Step = step } }

	type result struct{ Problem, Skipped string }

	notRun, skipped, fails := result{}, result{Skipped: "no status"}, result{Problem: "the API server port probe can no longer run: no status"}

	variants[result]{
		"Apply precedes the change":   {given: all(step(nodeops.StepApply), ranBefore, failedBefore), want: skipped},
		"Prepare precedes it too":     {given: all(step(nodeops.StepPrepare), ranBefore), want: skipped},
		"Try":                         {given: ranBefore, want: fails},
		"Verify":                      {given: all(step(nodeops.StepVerify), ranBefore), want: fails},
		"Retest in a later operation": {given: all(step(nodeops.StepRetest), ranBefore, func(o *operation) { o.State.Record.ID = "take-back" }), want: fails},
		"Undo":                        {given: step(nodeops.StepUndo), want: notRun},
		"could not run before":        {want: skipped},
		"failed before":               {given: failedBefore, want: result{Skipped: "it already failed before the change"}},
	}.check(t, at(nodeops.StepTry, nodeops.Work{Probes: []string{health.ProbeAPIPort}}), func(o *operation) (got result) {
		for _, check := range o.runProbes(t.Context(), talos.Node{Err: errors.New("no status")}) {
			got = result{Problem: got.Problem + check.Problem, Skipped: got.Skipped + check.Skipped}
		}

		return got
	})
}

func TestOnlyARateLimitedProbeIsNotRepeatedOnceItHasPassed(t *testing.T) {
	probe := func(name string) func(*operation) {
		return func(o *operation) { o.State.Record.Work.Probes = []string{name} }
	}
	later := func(o *operation) { o.Now = testTime.Add(time.Minute) } // the config is in effect by then

	variants[bool]{
		"image pull":        {given: all(probe(health.ProbeImagePull), later), want: true},
		"time server":       {given: all(probe(health.ProbeTimeServer), later), want: true},
		"resolver":          {given: all(probe(health.ProbeResolver), later), want: false},
		"not yet in effect": {given: probe(health.ProbeImagePull), want: false},
		"before the change": {given: all(at(nodeops.StepApply, serviceRestart), probe(health.ProbeImagePull)), want: true},
	}.check(t, at(nodeops.StepTry, serviceRestart), func(o *operation) (skipsNextTime bool) {
		passed, run := o.shared.baseline("w1", &nodeops.Record{ID: runningID}).passed, probeRun{o.State.Record.Work.Probes[0], nodeops.Hash(nil)}
		passed[run] = true // it has passed with this config

		o.runProbes(t.Context(), talos.Node{})

		return passed[run]
	})
}

func TestProbesOfOutsideServersGetMoreTime(t *testing.T) {
	original := maps.Clone(probeFuncs)

	t.Cleanup(func() { probeFuncs = original })

	synctest.Test(t, func(t *testing.T) {
		var slow []string

		for name := range original {
			probeFuncs[name] = func(_ *prober, ctx context.Context) (health.Check, error) {
				if deadline, _ := ctx.Deadline(); time.Until(deadline) == outboundProbeTimeout {
					slow = append(slow, name)
				}

				return health.Check{}, nil
			}

			(&prober{before: true}).run(t.Context(), name)
		}

		NewWithT(t).Expect(slow).To(ConsistOf(health.ProbeImagePull, health.ProbeTimeServer, health.ProbeResolver))
	})
}

func TestUnreachableAPIServerFailsTheEndpointProbeOnlyAtAnUnusualPort(t *testing.T) {
	const ownPort, otherPort = 7443, 6443
	const kubeconfig = `{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]}`

	peerAt := func(port int) func(*operation) {
		return func(o *operation) { o.safety.controlPlanes = map[string]talos.Node{"cp2": {APIServerPort: port}} }
	}

	variants[bool]{
		"only node":            {want: false},
		"port of a peer":       {given: peerAt(ownPort), want: false},
		"port of the endpoint": {given: all(peerAt(otherPort), func(o *operation) { o.cluster.Spec.ControlPlaneEndpoint.Port = ownPort }), want: false},
		"other port":           {given: peerAt(otherPort), want: true},
	}.check(t, idleWorker, func(o *operation) (probeFails bool) {
		ctx := workload.WithDialer(t.Context(), func(context.Context, string, string) (net.Conn, error) { return nil, errRefused })
		must(o.Client.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "c-kubeconfig"}, Data: map[string][]byte{"value": []byte(kubeconfig)}}))

		check, _ := (&prober{operation: o, node: talos.Node{Host: "127.0.0.1", APIServerPort: ownPort}}).endpoint(ctx) // it refuses connections

		return check.Problem != ""
	})
}

func TestPeersAreTheOtherMachinesWithKnownAddresses(t *testing.T) {
	nodesWithAddresses := func(names ...string) func(*operation) {
		var nodes []client.Object

		for _, name := range names {
			nodes = append(nodes, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Address: "127.0.0.2"}}}})
		}

		return func(o *operation) { o.ClusterCache = workloadWith(nodes...) }
	}

	variants[string]{
		"all known":  {given: nodesWithAddresses("w1", "w2", "filtered-out"), want: "w2"}, // w1 is the probed node
		"none known": {given: nodesWithAddresses(), want: ""},
		"unreadable": {given: disconnected, want: "fails"},
	}.check(t, idleWorker, func(o *operation) (peerNames string) {
		for _, name := range []string{"w1", "w2", "filtered-out"} {
			must(o.Client.Create(t.Context(), newMachine(name)))
		}

		peers, err := (&prober{operation: o}).peerAddresses(t.Context(), func(m *clusterv1.Machine) bool { return m.Name != "filtered-out" })
		if err != nil {
			return "fails"
		}

		return strings.Join(slices.Sorted(maps.Keys(peers)), " ")
	})
}
