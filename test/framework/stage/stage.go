// SPDX-License-Identifier: Apache-2.0

package stage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/inprocess"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/tools"
)

// Options configures a Stage. The zero value suits most scenarios, because each SimCluster specifies how realistically
// its own machines are simulated.
type Options struct {
	// Machines holds the settings of the simulated infrastructure provider.
	Machines machines.Options

	// Farm holds the simulated machines of another Stage, so that its clusters can be moved to this one. The other Stage
	// closes the Farm. If Farm is nil, Start creates a new one.
	Farm *machines.Farm

	// Hosts installs Ichor's infrastructure provider for TalosHosts, in addition to the simulated one.
	Hosts bool

	// DefaultTiming runs the in-process managers with their default intervals and timeouts, for real machines.
	DefaultTiming bool

	// Existing is the REST config of a running cluster to use; see harness.Options.
	Existing *rest.Config

	// CRDs are those of further providers; see harness.Options.
	CRDs []*apiextensionsv1.CustomResourceDefinition

	// CAPIFeatureGates are set on Cluster API's core manager.
	CAPIFeatureGates map[string]bool

	// Audit enables API server audit logging, which MissingAndUnusedPermissions and the steady-state check need.
	Audit bool

	// ControlPlaneProgram is a control-plane manager binary from harness.BuildProvider. If it is empty, the manager runs in-process.
	ControlPlaneProgram string

	// ControlPlaneEnv overrides the environment variables of that program.
	ControlPlaneEnv []string
}

// Stage is a test environment: a management cluster with all providers running. The caller must call Stop.
type Stage struct {
	*harness.ManagementCluster

	// Client is an admin client for the Cluster API, Ichor and sim kinds.
	Client client.Client

	// Farm holds the simulated machines of all clusters. Like real machines, they outlive the infrastructure provider.
	Farm *machines.Farm

	// ControlPlane is the control-plane manager's process, or nil if it runs in-process.
	ControlPlane *harness.Provider

	options Options

	// components holds the manifests of Ichor's providers, and running the functions that stop their managers. Both are by account.
	components map[string]installation.Components
	running    map[string]func() error

	infrastructure installation.Components
	// stopInfrastructure stops the sim provider's manager. It is nil unless that manager runs.
	stopInfrastructure func() error
}

// NewScheme returns a scheme with the kinds of Kubernetes, Cluster API, Ichor and sim.
func NewScheme() *runtime.Scheme {
	scheme := management.NewScheme()

	utilruntime.Must(ipamv1.AddToScheme(scheme))
	utilruntime.Must(bootstrapv1.AddToScheme(scheme))
	utilruntime.Must(controlplanev1.AddToScheme(scheme))
	utilruntime.Must(infrastructurev1.AddToScheme(scheme))
	utilruntime.Must(infrav1.AddToScheme(scheme))

	return scheme
}

// Start starts a management cluster with all providers. It runs until Stop.
func Start(ctx context.Context, options Options) (_ *Stage, err error) {
	s := &Stage{Farm: options.Farm, options: options, components: map[string]installation.Components{}, running: map[string]func() error{}}
	if s.Farm == nil {
		s.Farm = machines.New(options.Machines)
	}

	defer func() {
		if err != nil {
			err = errors.Join(err, s.Stop())
		}
	}()

	cluster := harness.Options{Existing: options.Existing, CAPICore: true, CAPIFeatureGates: options.CAPIFeatureGates, Audit: options.Audit}
	for _, crd := range options.CRDs {
		cluster.CRDs = append(cluster.CRDs, crd.DeepCopy()) // Installing a CRD changes it.
	}

	if err = s.readComponents(ctx, &cluster); err != nil {
		return nil, err
	}

	if s.ManagementCluster, err = harness.StartManagementCluster(ctx, cluster); err != nil {
		return nil, err
	}

	if s.Client, err = client.New(s.Config(), client.Options{Scheme: NewScheme()}); err != nil {
		return nil, err
	}

	for _, provider := range s.Providers() {
		if err = s.RestartManager(ctx, provider, nil); err != nil {
			return nil, err
		}
	}

	return s, s.RestartInfrastructure(ctx)
}

// readComponents builds the providers' manifests. It adds their CRDs and aggregated roles to the management cluster's
// harness.Options, because the CRDs and roles must exist before any manager starts.
func (s *Stage) readComponents(ctx context.Context, cluster *harness.Options) error {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return err
	}

	add := func(components installation.Components) {
		cluster.CRDs = append(cluster.CRDs, components.CRDs...)
		cluster.Manifests = append(cluster.Manifests, components.AggregatedRole)
	}

	for _, provider := range s.Providers() {
		components, err := provider.Read(ctx, root)
		if err != nil {
			return err
		}

		components.DefaultTiming = s.options.DefaultTiming
		s.components[provider.Account] = components

		add(components)
	}

	if s.infrastructure, err = inprocess.Read(ctx, root); err == nil {
		add(s.infrastructure)
	}

	return err
}

// Providers returns those of Ichor's providers that are installed.
func (s *Stage) Providers() []installation.Provider {
	if s.options.Hosts {
		return []installation.Provider{installation.Bootstrap, installation.ControlPlane, installation.Infrastructure}
	}

	return []installation.Provider{installation.Bootstrap, installation.ControlPlane}
}

// RestartManager starts a provider's manager, and first stops it if it runs. A non-nil wrap wraps the transport of an
// in-process manager.
func (s *Stage) RestartManager(ctx context.Context, provider installation.Provider, wrap func(http.RoundTripper) http.RoundTripper) (err error) {
	_ = s.StopManager(provider) // A manager that reaches no API server does not stop cleanly.

	components := s.components[provider.Account]

	inProcess := s.options.ControlPlaneProgram == "" || provider.Account != installation.ControlPlane.Account
	if inProcess {
		s.running[provider.Account], err = components.Start(ctx, s.ManagementCluster, wrap)

		return err
	}

	if wrap != nil {
		return errors.New("the requests of a control-plane manager that is a process of its own cannot be wrapped")
	}

	components.ExtraEnv = s.options.ControlPlaneEnv

	if s.ControlPlane, err = components.StartProcess(ctx, s.ManagementCluster, s.options.ControlPlaneProgram); err == nil {
		s.running[provider.Account] = s.ControlPlane.Stop
	}

	return err
}

// StartSecondManager starts another manager of a provider, without leader election. It takes over the webhooks. The
// caller must stop it.
func (s *Stage) StartSecondManager(ctx context.Context, provider installation.Provider) (stop func() error, err error) {
	return s.components[provider.Account].Start(ctx, s.ManagementCluster, nil)
}

// StopManager stops a provider's manager if it is running.
func (s *Stage) StopManager(provider installation.Provider) error {
	stop := s.running[provider.Account]
	if delete(s.running, provider.Account); stop == nil {
		return nil
	}

	return stop()
}

// StartControlPlane starts the control-plane manager again after StopControlPlane.
func (s *Stage) StartControlPlane(ctx context.Context) error {
	return s.RestartManager(ctx, installation.ControlPlane, nil)
}

// StopControlPlane stops the control-plane manager if it is running.
func (s *Stage) StopControlPlane() error { return s.StopManager(installation.ControlPlane) }

// RestartInfrastructure restarts the infrastructure provider while its machines keep running. After an error the
// provider is stopped, and the call can be retried.
func (s *Stage) RestartInfrastructure(ctx context.Context) (err error) {
	if stop := s.stopInfrastructure; stop != nil {
		s.stopInfrastructure = nil

		if err := stop(); err != nil {
			return fmt.Errorf("stop the infrastructure provider: %w", err)
		}
	}

	s.stopInfrastructure, err = inprocess.Start(ctx, s.infrastructure, s.ManagementCluster, s.Farm)

	return err
}

// Stop stops all components in reverse order.
func (s *Stage) Stop() error {
	var errs []error
	if s.stopInfrastructure != nil {
		errs = append(errs, s.stopInfrastructure())
		s.stopInfrastructure = nil
	}

	for _, provider := range slices.Backward(s.Providers()) {
		errs = append(errs, s.StopManager(provider))
	}

	if s.ManagementCluster != nil {
		errs = append(errs, s.ManagementCluster.Stop())
	}

	if s.options.Farm == nil {
		errs = append(errs, s.Farm.Close())
	}

	return errors.Join(errs...)
}

// Machine returns the simulated machine behind a SimMachine.
func (s *Stage) Machine(ctx context.Context, key client.ObjectKey) (*machines.Machine, error) {
	object := &infrav1.SimMachine{}
	if err := s.Client.Get(ctx, key, object); err != nil {
		return nil, err
	}

	machine := s.Farm.Machine(object.Spec.ProviderID)
	if machine == nil {
		return nil, fmt.Errorf("SimMachine %s: there is no machine with the provider ID %q", key, object.Spec.ProviderID)
	}

	return machine, nil
}

// Machines returns the simulated machines of a Cluster.
func (s *Stage) Machines(cluster client.ObjectKey) []*machines.Machine {
	return s.Farm.Machines(cluster)
}
