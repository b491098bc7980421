// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/adapter/process"
	"github.com/maesh-dev/ichor/test/framework/loopback"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/pods"
	"github.com/maesh-dev/ichor/test/tools"
)

// Options selects a management cluster's components. The zero value is an API server and its etcd.
type Options struct {
	// Dir holds data, certificates and kubeconfigs. A directory that is named here must be empty or not exist, and is
	// left in place by Stop; without one, a temporary directory is used, and removed by Stop.
	Dir string

	// LogDir receives one file for each component, NAME.log. Default: logs in Dir.
	LogDir string

	// Existing is an admin REST config for a running local cluster with its own controller manager. If it is set, that
	// cluster is used instead of a new one. It cannot be combined with Audit or Images.
	Existing *rest.Config

	// CRDs are installed before the controllers start. Prefer this to InstallCRDs: the garbage collector takes up to 30
	// seconds to notice later kinds, and the core manager needs the kinds that it watches.
	CRDs []*apiextensionsv1.CustomResourceDefinition

	// Manifests are YAML files that are applied after the CRDs and before the controllers start, for instance the
	// ClusterRole that lets the core manager handle a provider's kinds.
	Manifests []string

	// ControllerManager starts kube-controller-manager: garbage collection, namespaces, service accounts and their
	// tokens, aggregation of cluster roles, disruption budgets, and the workload controllers that need no node.
	ControllerManager bool

	// CAPICore starts the Cluster API core manager with its CRDs, roles and webhooks, as the ServiceAccount that a
	// release runs it as. It implies ControllerManager. Kinds outside Cluster API's own groups need a ClusterRole with
	// the label cluster.x-k8s.io/aggregate-to-manager: "true", here as in production.
	CAPICore bool

	// CAPIFeatureGates override the core manager's release defaults. ReconcilerRateLimiting, which limits each object to
	// one reconcile a second, is off unless it is set here.
	CAPIFeatureGates map[string]bool

	// Images runs the Pods with these images through package pods, and simulates cert-manager. Providers installed with
	// clusterctl or by hand then run, serve webhooks and become available. It implies ControllerManager.
	Images map[string]pods.Image

	// Audit enables audit logging, for Requests. It adds time and disk space to every request.
	Audit bool

	// Oldest runs the Kubernetes in OldestKubernetesEnv instead of the pinned one, if that variable is set.
	Oldest bool
}

// OldestKubernetesEnv names a directory with the kube-apiserver and kube-controller-manager of the oldest supported Kubernetes.
const OldestKubernetesEnv = "ICHOR_OLDEST_KUBERNETES"

// startTimeout bounds the whole startup, excluding tool builds. It is generous, because several test packages may share
// two cores.
const startTimeout = 3 * time.Minute

// workloadControllers create pods for disruption budgets and add-on rollouts, although the pods never run.
var workloadControllers = []string{
	"daemonset-controller", "deployment-controller", "disruption-controller", "job-controller", "replicaset-controller",
	"root-ca-certificate-publisher-controller", "serviceaccount-controller", "serviceaccount-token-controller", "statefulset-controller",
}

// ManagementCluster is a running management cluster. Its methods may be called from several goroutines.
type ManagementCluster struct {
	*management.Cluster

	options Options
	dir     string
	logDir  string
	paths   map[string]string
	ports   loopback.Reservations

	egress      *egress
	pods        *pods.Runner
	core        management.Installation
	coreProcess *process.Process

	mu      sync.Mutex
	parts   []func() error
	stopped bool
}

// StartManagementCluster builds any missing tools, starts a management cluster and waits until it is ready. ctx bounds
// only the start. The cluster runs until Stop or until this process exits (on Linux, even if it is killed). If the
// start fails, all components are stopped.
func StartManagementCluster(ctx context.Context, options Options) (*ManagementCluster, error) {
	if options.CAPICore || options.Images != nil {
		options.ControllerManager = true
	}

	paths, err := toolPaths(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("management cluster: %w", err)
	}

	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	mc := &ManagementCluster{options: options, paths: paths}
	if err := mc.start(ctx); err != nil {
		return nil, fmt.Errorf("management cluster: %w", errors.Join(err, mc.Stop()))
	}
	return mc, nil
}

func toolPaths(ctx context.Context, options Options) (map[string]string, error) {
	names := []string{tools.Etcd, tools.KubeAPIServer}
	if options.ControllerManager {
		names = append(names, tools.KubeControllerManager)
	}
	if options.CAPICore {
		names = append(names, tools.CAPICoreFastRetry, tools.CAPICoreComponents)
	}
	paths := make(map[string]string, len(names))
	for _, name := range names {
		path, err := tools.Path(ctx, name)
		if err != nil {
			return nil, err
		}

		paths[name] = path
	}
	if dir := os.Getenv(OldestKubernetesEnv); options.Oldest && dir != "" {
		for _, name := range []string{tools.KubeAPIServer, tools.KubeControllerManager} {
			paths[name] = filepath.Join(dir, name)
		}
	}
	return paths, nil
}

func (mc *ManagementCluster) start(ctx context.Context) (err error) {
	if err := mc.prepareDirectories(); err != nil {
		return err
	}
	if mc.options.Images != nil {
		if mc.egress, err = mc.startEgress(); err != nil {
			return err
		}
	}
	if tier.Virtual {
		if mc.options.Existing, err = mc.serveFromMemory(); err != nil {
			return err
		}
	}

	audit, err := mc.auditArguments()
	if err != nil {
		return err
	}
	mc.Cluster, err = management.Start(ctx, management.Options{
		Dir: mc.dir, LogDir: mc.logDir, DataDir: filepath.Join(mc.dir, "etcd"), FreePort: mc.ports.Port, Existing: mc.options.Existing,
		// The data need not survive a host crash, and fsync dominates the startup time.
		Etcd:      management.Binary{Path: mc.paths[tools.Etcd], Args: []string{"--unsafe-no-fsync"}},
		APIServer: management.Binary{Path: mc.paths[tools.KubeAPIServer], Args: append(audit, mc.egressArguments()...)},
	})
	if err != nil {
		return err
	}
	var core management.Components
	if mc.options.CAPICore {
		if core, err = management.ReadComponents(mc.paths[tools.CAPICoreComponents]); err != nil {
			return err
		}
	}
	if err := mc.install(ctx, core.WithoutPods()); err != nil {
		return err
	}
	return mc.startControllers(ctx, core)
}

func (mc *ManagementCluster) install(ctx context.Context, core management.Components) (err error) {
	if err := mc.InstallCRDs(ctx, slices.Concat(core.CRDs, mc.options.CRDs)...); err != nil {
		return err
	}
	if mc.core, err = mc.Install(ctx, core); err != nil {
		return err
	}
	return mc.ApplyFiles(ctx, mc.options.Manifests...)
}

func (mc *ManagementCluster) startControllers(ctx context.Context, core management.Components) error {
	if mc.options.ControllerManager && mc.options.Existing == nil {
		if err := mc.StartControllerManager(ctx, management.Binary{Path: mc.paths[tools.KubeControllerManager]}, workloadControllers...); err != nil {
			return err
		}
	}
	if mc.options.Images != nil {
		if err := mc.startPods(ctx); err != nil {
			return err
		}
	}
	if !mc.options.CAPICore {
		return nil
	}
	if err := mc.AwaitAggregatedRoles(ctx, core.Others); err != nil {
		return err
	}
	return mc.startCAPICore(ctx)
}

func (mc *ManagementCluster) prepareDirectories() (err error) {
	if mc.dir = mc.options.Dir; mc.dir == "" {
		if mc.dir, err = scratch.Dir("management"); err != nil {
			return err
		}
	}

	if mc.dir, err = filepath.Abs(mc.dir); err != nil {
		return err
	}

	if err := os.MkdirAll(mc.dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(mc.dir)
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("directory %s is not empty: name an empty one, or remove what an earlier run left", mc.dir)
	}
	mc.logDir = cmp.Or(mc.options.LogDir, filepath.Join(mc.dir, "logs"))
	return os.MkdirAll(mc.logDir, 0o755)
}

// Stop stops all processes in reverse order, and removes the directory if it is temporary. It returns an error if a
// process had exited unexpectedly. A second call does nothing.
func (mc *ManagementCluster) Stop() error {
	mc.mu.Lock()
	defer mc.mu.Unlock()
	if mc.stopped {
		return nil
	}
	mc.stopped = true
	var errs []error
	for _, stop := range slices.Backward(mc.parts) {
		errs = append(errs, stop())
	}
	if mc.Cluster != nil {
		errs = append(errs, mc.Cluster.Stop())
	}
	errs = append(errs, mc.ports.Release())
	if mc.options.Dir == "" {
		errs = append(errs, scratch.Remove(mc.dir))
	}
	return errors.Join(errs...)
}

// PID returns the process ID of the running component with the given tool name.
func (mc *ManagementCluster) PID(name string) (int, error) {
	for _, each := range mc.Processes() {
		if each.Name == name && !each.Ended() {
			return each.PID(), nil
		}
	}
	return 0, fmt.Errorf("the management cluster has no component %s", name)
}
