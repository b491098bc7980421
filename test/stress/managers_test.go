// SPDX-License-Identifier: Apache-2.0

package stress_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	turmoil = flag.Duration("turmoil", tier.Pick(2*longestLife, time.Minute), "how long the managers are killed and machines come and go")
	seeds   = flag.Int("seeds", 1, "how many rounds, each with a seed of its own")
	seed    = flag.Uint64("seed", 1, "seed of the first round")
)

const (
	namespace = "rivals"

	// clusters is the number of Clusters. They are created one after the other, so that secrets are generated throughout the test.
	clusters = 5

	// waitTimeout bounds the wait for the end state.
	waitTimeout = 3 * time.Minute
)

// machines returns the number of Machines created per round. About half are deleted again.
func machines() int { return tier.Pick(60, 200) }

// Two managers without leader election are killed at random while machines of several clusters are created and deleted.
// In the end every Machine has one data Secret, which matches its cluster's secrets and has not changed since Cluster
// API handed it over. No existing TalosConfig ever had two, each cluster's secrets were created once, and deleted
// Machines leave nothing behind.
func TestSecretsStayConsistentWhenManagersAreKilledAtRandom(t *testing.T) {
	tier.OnlyLong(t)

	for i := range *seeds {
		round := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed %d", round), func(t *testing.T) { fight(t, round) })
	}
}

func fight(t *testing.T, seed uint64) {
	g := NewWithT(t)

	world, err := scale.Start(t.Context(), scale.Options{GarbageCollector: true})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(world.Stop()).To(Succeed()) })

	g.Expect(world.Admin.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})).To(Succeed())

	watching, err := client.NewWithWatch(world.Config(), client.Options{Scheme: launch.NewScheme(bootstrapv1.AddToScheme)})
	g.Expect(err).NotTo(HaveOccurred())

	history, err := recordSecrets(t.Context(), watching)
	g.Expect(err).NotTo(HaveOccurred())

	core := &fakeCore{client: world.Admin, seen: map[types.UID]handedOver{}}
	kills := disturb(t, world, core, history, seed)
	made := history.versions()

	survivor, err := world.StartManager(t.Context(), "survivor")
	g.Expect(err).NotTo(HaveOccurred())

	end := &endState{world: world, core: core, history: history}
	g.Eventually(func() error { return end.reached(t.Context()) }, waitTimeout, 200*time.Millisecond).Should(Succeed())
	g.Expect(survivor.Stop()).To(Succeed())

	left, err := end.check(t.Context())
	if err != nil {
		t.Error(err)
	}

	t.Logf("%d kills, %d Machines came, %d are left, %d versions of Secrets seen, %d of them before the kills ended",
		kills, machines(), left, history.versions(), made)

	// Guard against an idle round: each manager must have been killed within its maximum lifetime, and they must have done
	// some of the work.
	g.Expect(kills).To(BeNumerically(">=", int(*turmoil/longestLife)))
	g.Expect(made).To(BeNumerically(">", 0))
	g.Expect(left).To(And(BeNumerically(">", machines()/4), BeNumerically("<", machines())))
}

// disturb runs one round of creating Machines and killing managers, and returns the number of kills. On a busy host, it
// continues until a manager has lived long enough to create a Secret.
func disturb(t *testing.T, world *scale.World, core *fakeCore, secrets *history, seed uint64) int {
	t.Helper()

	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout+*turmoil)
	defer cancel()

	var kills atomic.Int32

	group, ctx := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(ctx)
	random := func(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) } //nolint:gosec // not for secrets

	for i := range uint64(2) {
		r := &rival{world: world, name: fmt.Sprint("rival-", i), random: random(i + 1), kills: &kills}
		group.Go(func() error { return r.run(ctx, running) })
	}

	group.Go(func() error { return core.run(ctx, running) })
	group.Go(func() error {
		defer stop()

		if err := (&turnover{world: world, random: random(0), every: *turmoil / time.Duration(machines())}).run(ctx); err != nil {
			return err
		}

		return wait.PollUntilContextCancel(ctx, time.Second, true, func(context.Context) (bool, error) { return secrets.versions() > 0, nil })
	})

	NewWithT(t).Expect(group.Wait()).To(Succeed())

	return int(kills.Load())
}

func TestMain(m *testing.M) {
	ctrl.SetLogger(harness.NewLogger(io.Discard))
	os.Exit(m.Run())
}
