// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Suite is the test environment shared by a package's scenarios.
type Suite struct {
	*stage.Stage

	// Managers maps the name of each manager that Steady checks to its username.
	Managers map[string]string

	watching client.WithWatch
	search   *invariants.Search
	audit    invariants.MemoryAudit
	logs     string
}

// Main starts a test environment, stores it in suite, runs the tests and exits. Call it from TestMain. If a test fails, it
// prints the path of the managers' log. The run also fails if a secret leaked or a manager lacked an RBAC permission.
func Main(m *testing.M, suite **Suite, options stage.Options) {
	harness.Exit(run(m, suite, options))
}

func run(m *testing.M, suite **Suite, options stage.Options) (code int, err error) {
	// Scenarios mostly wait on the real clock. With the slow tests, each runs several real API servers or keeps a CPU busy.
	flag.Parse()

	if err := harness.Parallel(tier.ByClock(tier.Pick(2, 1), 1) * runtime.GOMAXPROCS(0)); err != nil {
		return 1, err
	}

	// The test binary's timeout would run on the virtual clock. The go command still enforces it.
	if tier.Virtual {
		if err := flag.Set("test.timeout", "0"); err != nil {
			return 1, err
		}
	}

	dir, err := scratch.Dir("scenario")
	if err != nil {
		return 1, err
	}

	s := &Suite{logs: filepath.Join(dir, "managers.log"), Managers: map[string]string{
		"bootstrap manager": installation.Bootstrap.User(), "control-plane manager": installation.ControlPlane.User(),
	}}

	if options.Hosts {
		s.Managers["infrastructure manager"] = installation.Infrastructure.User()
	}

	log, err := os.Create(s.logs)
	if err != nil {
		return 1, err
	}

	logger := harness.NewLogger(log)
	ctrl.SetLogger(logger)
	klog.SetLogger(logger)

	// The check that the managers have stopped writing needs the audit log.
	options.Audit = true
	options.Machines.WrapAPI = s.audit.Wrap

	if s.Stage, err = stage.Start(context.Background(), options); err != nil {
		return 1, err
	}

	defer func() {
		err = errors.Join(err, s.Stop())

		if code == 0 && err == nil {
			err = scratch.Remove(dir)
		} else {
			fmt.Fprintln(os.Stderr, "log of the managers:", s.logs)
		}
	}()

	if err := s.watch(); err != nil {
		return 1, err
	}

	*suite = s
	code = m.Run()

	return code, s.end()
}

func (s *Suite) watch() (err error) {
	if s.watching, err = client.NewWithWatch(s.Config(), client.Options{Scheme: stage.NewScheme()}); err != nil {
		return err
	}

	s.search, err = invariants.NewSearch(s.Config(), s.Client, s.logs, filepath.Join(s.LogDir(), "*"))

	return err
}

// end checks for leaked secrets and forbidden requests after all scenarios.
func (s *Suite) end() error {
	leaks, err := s.search.Leaks(context.Background(), "")
	if err != nil {
		return err
	}

	var faults []error
	for _, leak := range leaks {
		faults = append(faults, &invariants.Fault{Invariant: invariants.Secrets, Text: leak})
	}

	content, err := os.ReadFile(s.logs)
	if err != nil {
		return err
	}

	if strings.Contains(string(content), "is forbidden: User ") {
		faults = append(faults, errors.New("the log has a forbidden request: a manager's role lacks a permission"))
	}

	return errors.Join(faults...)
}
