// SPDX-License-Identifier: Apache-2.0

package stress_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

const (
	// longestLife is a manager's maximum lifetime. It needs about a second to start on an idle host.
	longestLife = 6 * time.Second

	// controlPlanes sets the share of control-plane Machines: on average, one in this many. Their configs also hold private keys.
	controlPlanes = 5
)

// rival is one of the two concurrent managers. It is killed at random and restarted immediately.
type rival struct {
	world  *scale.World
	name   string
	random *rand.Rand
	kills  *atomic.Int32
}

// run ends with the context running. ctx bounds each start.
func (r *rival) run(ctx, running context.Context) error {
	webhooks, err := r.world.NewWebhookServer()
	if err != nil {
		return err
	}

	options := r.world.ManagerOptions(r.name, webhooks, "--leader-elect=false")
	options.Unready = true

	for running.Err() == nil {
		process, err := r.world.StartProvider(ctx, options)
		if err != nil {
			return err
		}

		_ = scale.Pause(running, time.Duration(r.random.Int64N(int64(longestLife)))) // The last life is cut short.

		if err := process.Kill(); err != nil {
			return err
		}

		r.kills.Add(1)
	}

	return nil
}

// turnover creates clusters, and creates and deletes machines. Some machines reuse the name of a deleted one.
type turnover struct {
	world  *scale.World
	random *rand.Rand
	every  time.Duration

	alive, gone []string
}

func (t *turnover) run(ctx context.Context) error {
	for i := range machines() {
		if i%(machines()/clusters) == 0 {
			if err := t.cluster(ctx, fmt.Sprintf("c%d", i/(machines()/clusters))); err != nil {
				return err
			}
		}

		if err := t.come(ctx, i); err != nil {
			return err
		}

		if t.random.IntN(2) == 0 {
			if err := t.goAway(ctx); err != nil {
				return err
			}
		}

		if err := scale.Pause(ctx, t.every); err != nil {
			return err
		}
	}

	return nil
}

// cluster creates a cluster with one Machine that is never deleted, because secrets are only generated for a cluster
// with a TalosConfig.
func (t *turnover) cluster(ctx context.Context, name string) error {
	if _, err := t.world.NewCluster(ctx, namespace, name); err != nil {
		return err
	}

	if err := t.world.Admin.Create(ctx, scale.ClusterConfig(namespace, name)); err != nil {
		return err
	}

	return t.world.AddMachine(ctx, namespace, name, name+"-first", true)
}

// come creates a Machine and its TalosConfig in a random existing cluster.
func (t *turnover) come(ctx context.Context, i int) error {
	cluster := fmt.Sprintf("c%d", t.random.IntN(i/(machines()/clusters)+1))
	name := fmt.Sprintf("%s-m%d", cluster, i)

	if len(t.gone) > 0 && t.random.IntN(3) == 0 {
		chosen := t.random.IntN(len(t.gone))
		again := t.gone[chosen]

		// Reuse a deleted Machine's name only once its TalosConfig is gone. Its data Secret may still exist.
		err := t.world.Admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: again}, &bootstrapv1.TalosConfig{})
		if apierrors.IsNotFound(err) {
			name = again
			cluster = again[:2]
			t.gone = slices.Delete(t.gone, chosen, chosen+1)
		}
	}

	t.alive = append(t.alive, name)

	return t.world.AddMachine(ctx, namespace, cluster, name, t.random.IntN(controlPlanes) == 0)
}

// goAway deletes a Machine, whether or not it has bootstrap data yet.
func (t *turnover) goAway(ctx context.Context) error {
	chosen := t.random.IntN(len(t.alive))
	name := t.alive[chosen]
	t.alive = slices.Delete(t.alive, chosen, chosen+1)
	t.gone = append(t.gone, name)

	return t.world.Admin.Delete(ctx, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}})
}
