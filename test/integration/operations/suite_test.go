// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

const (
	// waitTimeout is the timeout for every wait, generous enough for a busy host.
	waitTimeout = 3 * time.Minute
	interval    = 50 * time.Millisecond
)

var (
	systemNamespace = installation.Bootstrap.Namespace
	managerUser     = installation.Bootstrap.User()

	root       = filepath.Join("..", "..", "..")
	cluster    *harness.ManagementCluster
	admin      client.Client
	program    string
	components installation.Components
	search     *invariants.Search

	// The binary and components of the control-plane provider.
	controlPlaneProgram string
	controlPlane        installation.Components
)

func TestMain(m *testing.M) { harness.Exit(run(m)) }

func run(m *testing.M) (code int, err error) {
	ctx := context.Background()
	ctrllog.SetLogger(harness.NewLogger(os.Stderr).V(1))

	if program, err = harness.BuildProvider(ctx, "bootstrap"); err != nil {
		return 1, err
	}

	if controlPlaneProgram, err = harness.BuildProvider(ctx, "controlplane"); err != nil {
		return 1, err
	}

	if components, err = installation.Bootstrap.Read(ctx, root); err != nil {
		return 1, err
	}

	if controlPlane, err = installation.ControlPlane.Read(ctx, root); err != nil {
		return 1, err
	}

	crds, err := components.Definitions(ctx)
	if err != nil {
		return 1, err
	}

	// No infrastructure provider runs. Its CRDs are needed only because a Cluster references its objects.
	infrastructure, err := harness.ReadCRDs(filepath.Join(root, "test", "sim", "infrastructure", "config", "crd", "bases"))
	if err != nil {
		return 1, err
	}

	crds = slices.Concat(crds, controlPlane.CRDs, infrastructure)

	if cluster, err = harness.StartManagementCluster(ctx, harness.Options{CRDs: crds, Audit: true}); err != nil {
		return 1, err
	}

	defer func() { err = errors.Join(err, cluster.Stop()) }()

	if admin, err = client.New(cluster.Config(), client.Options{Scheme: stage.NewScheme()}); err != nil {
		return 1, err
	}

	if search, err = invariants.NewSearch(cluster.Config(), admin, filepath.Join(cluster.LogDir(), "*")); err != nil {
		return 1, err
	}

	for _, each := range []installation.Components{components, controlPlane} {
		if err := cluster.Apply(ctx, installation.RBACObjects(each.Others)...); err != nil {
			return 1, err
		}
	}

	code = m.Run()

	return code, leaks(ctx)
}

// manager is a running manager process.
type manager struct {
	*harness.Provider

	t *testing.T
}

// start runs the manager as the given user until the test ends, and prints its log on failure.
func start(t *testing.T, name, user string, args ...string) *manager {
	t.Helper()

	return startWith(t, nil, name, user, args...)
}

// startWith is like start, with extra environment variables.
func startWith(t *testing.T, env []string, name, user string, args ...string) *manager {
	t.Helper()

	return launch(t, program, installation.Bootstrap, env, name, user, args...)
}

// startControlPlane is like start, for the control-plane manager.
func startControlPlane(t *testing.T, name, user string, args ...string) *manager {
	t.Helper()

	return launch(t, controlPlaneProgram, installation.ControlPlane, nil, name, user, args...)
}

func launch(t *testing.T, program string, of installation.Provider, env []string, name, user string, args ...string) *manager {
	t.Helper()

	g := NewWithT(t)

	kubeconfig, err := cluster.UserKubeconfig(user, of.Groups()...)
	g.Expect(err).NotTo(HaveOccurred())

	webhooks, err := cluster.NewWebhookServer()
	g.Expect(err).NotTo(HaveOccurred())

	provider, err := cluster.StartProvider(t.Context(), harness.ProviderOptions{
		Name: name, Program: program, Kubeconfig: kubeconfig, Webhooks: webhooks, Env: env,
		Args: append([]string{"--logging-format=json"}, args...),
	})
	g.Expect(err).NotTo(HaveOccurred())

	t.Cleanup(func() {
		if t.Failed() {
			log, err := provider.Log()
			g.Expect(err).NotTo(HaveOccurred())
			t.Logf("log of %s:\n%s", name, log)
		}

		g.Expect(provider.Kill()).To(Succeed())
	})

	// The readiness probe does not cover the diagnostics server, which may start to listen a moment later.
	g.Eventually(func() error {
		connection, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", provider.DiagnosticsAddress)
		if err != nil {
			return err
		}

		return connection.Close()
	}, waitTimeout).Should(Succeed())

	return &manager{Provider: provider, t: t}
}
