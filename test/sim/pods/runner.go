// SPDX-License-Identifier: Apache-2.0

package pods

import (
	"context"
	"errors"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/maesh-dev/ichor/test/framework/graceful"
)

// nodeName is the node that all Pods are bound to. No such Node exists.
const nodeName = "test-world"

// Options configures a Runner.
type Options struct {
	// Config is an admin REST config.
	Config *rest.Config

	// Dir holds the Pods' files, and LogDir their output, in NAMESPACE_POD.log.
	Dir, LogDir string

	// Images maps an image's last path element, optionally with a tag, to a binary. Pods with other images never start.
	Images map[string]Image

	// Proxy is the URL of the proxy through which Pods call Services. Calls to loopback addresses bypass it.
	Proxy string

	// ReservePort reserves a free port. ReserveExclusive waits for a specific port, and returns a function that releases it.
	ReservePort      func() (int, error)
	ReserveExclusive func(ctx context.Context, port int) (release func() error, err error)
}

// Runner runs Pods.
type Runner struct {
	client.Client
	options     Options
	clientset   *kubernetes.Clientset
	stopManager func() error

	mu   sync.Mutex
	pods map[types.UID]*pod
}

// Start begins to run Pods.
func Start(ctx context.Context, options Options) (*Runner, error) {
	clientset, err := kubernetes.NewForConfig(options.Config)
	if err != nil {
		return nil, fmt.Errorf("pods: %w", err)
	}

	mgr, err := ctrl.NewManager(options.Config, ctrl.Options{
		Scheme:  clientgoscheme.Scheme,
		Metrics: server.Options{BindAddress: "0"},
	})
	if err != nil {
		return nil, fmt.Errorf("pods: %w", err)
	}

	r := &Runner{Client: mgr.GetClient(), options: options, clientset: clientset, pods: map[types.UID]*pod{}}

	err = ctrl.NewControllerManagedBy(mgr).
		Named("kubelet").
		For(&corev1.Pod{}).
		WithOptions(controller.Options{MaxConcurrentReconciles: 4, SkipNameValidation: new(true)}).
		Complete(r)
	if err != nil {
		return nil, fmt.Errorf("pods: %w", err)
	}

	// Start the Service informer now, because Services are also read from the cache.
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Service{}); err != nil {
		return nil, fmt.Errorf("pods: %w", err)
	}

	if r.stopManager, err = graceful.Start(ctx, mgr, false); err != nil {
		return nil, fmt.Errorf("pods: %w", err)
	}

	return r, nil
}

// Stop stops all processes, and leaves the Pods unchanged.
func (r *Runner) Stop() error {
	errs := []error{r.stopManager()}

	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range r.pods {
		errs = append(errs, p.stop())
	}

	r.pods = map[types.UID]*pod{}

	return errors.Join(errs...)
}

// Kill kills a Pod's process to simulate a crash. It is restarted after a delay.
func (r *Runner) Kill(ctx context.Context, name client.ObjectKey) error {
	object := &corev1.Pod{}
	if err := r.Get(ctx, name, object); err != nil {
		return err
	}

	r.mu.Lock()
	p, ok := r.pods[object.UID]
	r.mu.Unlock()

	if !ok {
		return fmt.Errorf("pod %s has no process", name)
	}

	return p.kill()
}

// Reconcile makes a Pod's process match the Pod.
func (r *Runner) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := &corev1.Pod{}

	err := r.Get(ctx, request.NamespacedName, object)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, err
	}

	// A force-deleted Pod disappears before its process, and a new Pod may have taken its name.
	r.endOthers(ctx, request.NamespacedName, object.UID)

	if err != nil {
		return ctrl.Result{}, nil //nolint:nilerr // It is gone, and its process has been ended.
	}

	if object.DeletionTimestamp != nil {
		return ctrl.Result{}, r.end(ctx, object)
	}

	if object.Spec.NodeName == "" {
		// Bind the Pod to the node and return, because the binding triggers another reconcile.
		return ctrl.Result{}, client.IgnoreNotFound(r.SubResource("binding").Create(ctx, object, &corev1.Binding{
			Target: corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: nodeName},
		}))
	}

	p, err := r.podOf(object)
	if err != nil {
		return ctrl.Result{}, err
	}

	return ctrl.Result{RequeueAfter: p.next()}, r.report(ctx, object, p.ip, p.run(ctx, object))
}

// podOf returns the pod for an object, creating it on first use.
func (r *Runner) podOf(object *corev1.Pod) (*pod, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if p, ok := r.pods[object.UID]; ok {
		return p, nil
	}

	p, err := newPod(r, object)
	if err != nil {
		return nil, err
	}

	r.pods[object.UID] = p

	return p, nil
}

// endOthers stops the processes of earlier Pods with the same name.
func (r *Runner) endOthers(ctx context.Context, name client.ObjectKey, now types.UID) {
	r.mu.Lock()

	var gone []types.UID

	for uid, p := range r.pods {
		if p.name == name && uid != now {
			gone = append(gone, uid)
		}
	}
	r.mu.Unlock()

	for _, uid := range gone {
		r.endProcess(ctx, uid)
	}
}

// endProcess stops the process of a Pod, if there is one.
func (r *Runner) endProcess(ctx context.Context, uid types.UID) {
	r.mu.Lock()
	p, ok := r.pods[uid]
	delete(r.pods, uid)
	r.mu.Unlock()

	if !ok {
		return
	}

	if err := p.stop(); err != nil {
		ctrl.LoggerFrom(ctx).Info("The process had ended before", "error", err.Error())
	}
}

// end stops a deleting Pod's process and completes the deletion.
func (r *Runner) end(ctx context.Context, object *corev1.Pod) error {
	r.endProcess(ctx, object.UID)

	return client.IgnoreNotFound(r.Delete(ctx, object, client.GracePeriodSeconds(0), client.Preconditions{UID: &object.UID}))
}
