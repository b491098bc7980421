// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/maesh-dev/ichor/test/framework/graceful"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// loop reconciles whenever something changes.
type loop struct {
	stop func() error
	// news signals changes in the simulated machines, which cause no watch event.
	news chan event.GenericEvent
}

// trigger requests a reconcile, unless one is already pending.
func (l *loop) trigger() {
	select {
	case l.news <- event.GenericEvent{Object: &corev1.Node{}}:
	default:
	}
}

// startLoop starts a manager with a single controller, because a change can affect any object.
func (s *Sim) startLoop(ctx context.Context) (*loop, error) {
	mgr, err := ctrl.NewManager(s.options.Config, ctrl.Options{
		Scheme: scheme(), Metrics: server.Options{BindAddress: "0"}, HealthProbeBindAddress: "0",
		Controller: config.Controller{SkipNameValidation: new(true)},
	})
	if err != nil {
		return nil, err
	}

	everything := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{{}}
	})

	b := ctrl.NewControllerManagedBy(mgr).Named("longhorn")
	for _, object := range []client.Object{
		&lh.BackingImage{}, &lh.Engine{}, &lh.InstanceManager{}, &lh.Node{}, &lh.Replica{}, &lh.Setting{},
		&lh.Volume{}, &lh.VolumeAttachment{},
		&corev1.Node{}, &corev1.Pod{}, &corev1.PersistentVolume{}, &storagev1.VolumeAttachment{}, &policyv1.PodDisruptionBudget{},
	} {
		b = b.Watches(object, everything)
	}

	l := &loop{news: make(chan event.GenericEvent, 1)}
	if err := b.WatchesRawSource(source.Channel(l.news, everything)).Complete(reconcile.Func(s.reconcile)); err != nil {
		return nil, err
	}

	if l.stop, err = graceful.Start(ctx, mgr, false); err != nil {
		return nil, fmt.Errorf("start the simulated Longhorn: %w", err)
	}

	return l, nil
}

// reconcile runs the simulation once, and requeues for its next timed event. With a fake clock, timed events run only in Advance.
func (s *Sim) reconcile(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
	if err := s.Settle(ctx); err != nil {
		return reconcile.Result{}, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if _, passes := s.options.Clock.(clock.RealClock); !passes || s.wake.IsZero() {
		return reconcile.Result{}, nil
	}

	return reconcile.Result{RequeueAfter: max(time.Millisecond, s.wake.Sub(s.options.Clock.Now()))}, nil
}
