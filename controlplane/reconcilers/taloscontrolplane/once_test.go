// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"flag"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	lives   = flag.Uint64("lives", 0, "how many lives of a control plane to draw; by default 10, and 100 with -long")
	oneLife = flag.Uint64("life", 0, "draw only this one, and print what happens")

	defaultLives  uint64 = 100
	defaultStride        = 2
)

const (
	// stormRounds is the number of rounds in which faults are injected.
	stormRounds = 15

	// lifeBound is the real time that a control plane has to come up after the faults end. It is generous so that a busy test host does not
	// fail the test.
	lifeBound = 2 * time.Minute
)

// Each run starts a control plane under random faults: managers are killed before and after writes, a second manager runs, caches are
// stale, nodes are unreachable or lose power during Bootstrap, users delete the first machine, and everything is restored elsewhere without
// status. Etcd is bootstrapped at most once. In the end either the control plane is up, or the machine chosen for bootstrap is gone and the
// plan asks the user.
func TestEtcdIsBootstrappedOnceUnderRandomFaults(t *testing.T) {
	ctrl.SetLogger(logr.Discard())

	made := newLifeSecrets(t)

	if *oneLife != 0 {
		l := live(t, *oneLife, made)
		t.Log(l)

		return
	}

	count := cmp.Or(*lives, tier.Pick(10, defaultLives))

	var (
		group  sync.WaitGroup
		mu     sync.Mutex
		ends   = map[string]int{}
		shards = uint64(runtime.GOMAXPROCS(0))
	)

	for shard := range shards {
		group.Go(func() {
			for seed := shard + 1; seed <= count && !t.Failed(); seed += shards {
				t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
					l := live(t, seed, made)

					mu.Lock()
					defer mu.Unlock()

					ends[l.controlPlane().Status.Plan.Reason]++
				})
			}
		})
	}

	group.Wait()
	t.Log(ends)

	if asked := ends[controlplanev1.PlanBootstrapMachineGoneReason]; uint64(asked)*5 > count {
		t.Errorf("%d of %d lives end with a question to the user", asked, count)
	}
}

// live simulates one control plane from creation until it is up.
func live(t *testing.T, seed uint64, made *lifeSecrets) *life {
	t.Helper()

	replicas := int32(1)
	if seed%10 == 0 {
		replicas = 3
	}

	l := newLife(t, seed, made, replicas)
	defer l.end()
	defer func() {
		if t.Failed() {
			t.Logf("-life %d", seed)
		}
	}()

	for n := 0; n < stormRounds; n++ {
		l.round()

		// Once etcd is recorded as bootstrapped, skip some of the remaining fault rounds, because faults then no longer vary the outcome.
		if l.recorded().Done {
			n += stormRounds / 5
		}
	}

	l.calm()

	// To save time, three in four single-replica runs stop as soon as etcd is bootstrapped. Other tests cover the later steps.
	l.finish(replicas, seed%4 > 0 && replicas == 1)

	return l
}

// finish runs the simulation until the control plane is up to date. If early is true, it stops as soon as etcd is bootstrapped.
func (l *life) finish(replicas int32, early bool) {
	l.t.Helper()

	asked := 0

	for bound := time.Now().Add(lifeBound); ; {
		l.round()

		switch plan := l.controlPlane().Status.Plan; {
		case early && l.recorded().Done:
			l.made()

			return
		case plan.Reason == controlplanev1.PlanUpToDateReason:
			l.up(replicas)

			return
		case plan.Reason == controlplanev1.PlanEtcdUnaccountedReason && l.hasUnmatchedNode():
			l.made()

			return
		case plan.Reason == controlplanev1.PlanBootstrapMachineGoneReason:
			if asked++; asked == 20 {
				l.asks(plan.Message)

				return
			}
		case time.Now().After(bound):
			l.t.Fatalf("the control plane does not come up\n%s", l)
		default:
			asked = 0
		}
	}
}

// hasUnmatchedNode reports whether a simulated node has no Machine. Such a node was created from another management cluster and may join
// etcd. The reconciler does not remove its etcd member, because this simulation has no Kubernetes Nodes to check it against.
func (l *life) hasUnmatchedNode() bool {
	l.t.Helper()

	known := map[string]bool{}
	for _, machine := range l.machines() {
		known[machine.Name] = true
	}

	for name := range l.nodes {
		if !known[name] {
			return true
		}
	}

	return false
}

// up verifies that the control plane has reached its expected running state.
func (l *life) up(replicas int32) {
	l.t.Helper()

	l.made()

	if machines := l.machines(); len(machines) != int(replicas) {
		l.t.Errorf("%d machines exist, and replicas is %d\n%s", len(machines), replicas, l)
	}

	if record := l.recorded(); !record.Done {
		l.t.Errorf("the record is %v\n%s", record, l)
	}
}

// made checks that etcd has been bootstrapped.
func (l *life) made() {
	l.t.Helper()

	if made := l.once(); made != 1 {
		l.t.Errorf("etcd was bootstrapped %d times\n%s", made, l)
	}
}

// recorded returns the control plane's record of the etcd bootstrap.
func (l *life) recorded() rollout.BootstrapRecord {
	l.t.Helper()

	value, set := l.controlPlane().Annotations[controlplanev1.BootstrapAnnotation]

	return rollout.ParseBootstrapMark(value, set).Record
}

// asks checks that the plan waits for the user's decision, because the Machine chosen for the etcd bootstrap is gone, and that it names the
// Machine.
func (l *life) asks(message string) {
	l.t.Helper()

	record := l.recorded()

	for _, machine := range l.machines() {
		if machine.Name == record.Machine {
			l.t.Errorf("Machine %s exists, but the plan waits for the user\n%s", machine.Name, l)
		}
	}

	if !strings.Contains(message, record.Machine) || !strings.Contains(message, controlplanev1.EtcdLostAnnotation) {
		l.t.Errorf("the message is: %s\n%s", message, l)
	}
}
