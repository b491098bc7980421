// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	_ "time/tzdata" // an image holds only its manager, and so no time zones

	"github.com/spf13/pflag"
	_ "golang.org/x/crypto/x509roots/fallback" // nor the public CAs, which S3 and the Image Factory need
	"k8s.io/client-go/rest"
	cliflag "k8s.io/component-base/cli/flag"
	logsv1 "k8s.io/component-base/logs/api/v1"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
)

// Program describes a manager binary.
type Program struct {
	// Name of the manager, in its user agent.
	Name string

	// Options are the common settings. AddFlags and Validate must cover them.
	Options *Options

	// AddFlags registers the flags, and Validate checks their values.
	AddFlags func(set *pflag.FlagSet)
	Validate func() error

	// NewManager returns the manager, ready to be started.
	NewManager func(ctx context.Context, config *rest.Config) (ctrl.Manager, error)
}

// defaultVerbosity is the default of -v, as in Cluster API's own managers.
const defaultVerbosity = "2"

// Flags returns the program's flags with their defaults.
func (p Program) Flags() (*pflag.FlagSet, error) {
	set := pflag.NewFlagSet(p.Name, pflag.ContinueOnError)
	set.SetNormalizeFunc(cliflag.WordSepNormalizeFunc)
	set.AddGoFlagSet(flag.CommandLine) // --kubeconfig
	p.AddFlags(set)

	if err := set.Set("v", defaultVerbosity); err != nil {
		return nil, fmt.Errorf("default log level: %w", err)
	}

	set.Lookup("v").DefValue = defaultVerbosity

	return set, nil
}

// Run runs the program with command-line arguments until ctx is done. Help goes to out.
func (p Program) Run(ctx context.Context, version string, args []string, out io.Writer) error {
	set, err := p.Flags()
	if err != nil {
		return err
	}

	set.SetOutput(out)

	// The up command uses this before it stores anything.
	onlyCheck := set.Bool("check-flags", false, "Only check the other flags.")
	set.Lookup("check-flags").Hidden = true

	if err := set.Parse(args); err != nil {
		if errors.Is(err, pflag.ErrHelp) {
			return nil
		}

		return err
	}

	if set.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: every setting is a flag", set.Arg(0))
	}

	if err := p.Validate(); err != nil || *onlyCheck {
		return err
	}

	if err := logsv1.ValidateAndApply(p.Options.logs, nil); err != nil {
		return fmt.Errorf("logging flags: %w", err)
	}

	ctrl.SetLogger(klog.Background())

	restConfig, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("configuration of the management cluster: %w", err)
	}

	restConfig.UserAgent = fmt.Sprintf("%s/%s", p.Name, version)
	logUnsupportedVersions(ctx, restConfig, klog.Background().WithName("setup"))

	mgr, err := p.NewManager(ctx, restConfig)
	if err != nil {
		return err
	}

	mgr.GetLogger().WithName("setup").Info("Starting manager", "version", version)

	return mgr.Start(ctx)
}
