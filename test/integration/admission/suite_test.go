// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// provider is one of Ichor's providers and its installation.
type provider struct {
	installation.Provider

	// label is clusterctl's name for the provider, and group is its API group.
	label, group string

	components []*unstructured.Unstructured
}

var (
	root      = filepath.Join("..", "..", "..")
	cluster   *harness.ManagementCluster
	admin     client.Client
	bootstrap = &provider{Provider: installation.Bootstrap, label: "bootstrap-ichor", group: bootstrapv1.GroupVersion.Group}
	control   = &provider{Provider: installation.ControlPlane, label: "control-plane-ichor", group: controlplanev1.GroupVersion.Group}
	providers = []*provider{bootstrap, control}
	warned    = gbytes.NewBuffer()
	logs      = gbytes.NewBuffer()
)

var oldest = flag.Bool("oldest", false, "run on the Kubernetes in $"+harness.OldestKubernetesEnv)

// forEach runs a test for each provider.
func forEach(t *testing.T, test func(*testing.T, *provider)) {
	for _, each := range providers {
		t.Run(each.label, func(t *testing.T) { test(t, each) })
	}
}

func TestMain(m *testing.M) { harness.Exit(run(m)) }

// run installs the components that work without pods, and starts the managers in-process with their installed RBAC permissions.
func run(m *testing.M) (code int, err error) {
	flag.Parse()

	ctx := context.Background()

	logger := harness.NewLogger(logs)
	ctrl.SetLogger(logger)
	klog.SetLogger(logger)

	crds, err := harness.CAPICRDs(ctx)
	if err != nil {
		return 1, err
	}

	installed := make([]installation.Components, len(providers))

	for i, each := range providers {
		if each.components, err = installation.Build(ctx, root, each.Directory+"/default"); err != nil {
			return 1, err
		}

		if installed[i], err = each.Read(ctx, root); err != nil {
			return 1, err
		}

		crds = append(crds, installed[i].CRDs...)
	}

	if cluster, err = harness.StartManagementCluster(ctx, harness.Options{CRDs: crds, Oldest: *oldest}); err != nil {
		return 1, err
	}

	defer func() { err = errors.Join(err, cluster.Stop()) }()

	for _, each := range installed {
		var stop func() error

		if stop, err = each.Start(ctx, cluster, nil); err != nil {
			return 1, err
		}

		defer func() { err = errors.Join(err, stop()) }()
	}

	config := cluster.Config()
	config.WarningHandler = rest.NewWarningWriter(warned, rest.WarningWriterOptions{})

	if admin, err = client.New(config, client.Options{Scheme: stage.NewScheme()}); err != nil {
		return 1, err
	}

	if err = waitForWebhooks(ctx); err != nil {
		return 1, err
	}

	return m.Run(), nil
}

// waitForWebhooks waits until the webhooks respond and the API server serves the CRDs.
func waitForWebhooks(ctx context.Context) error {
	return wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		for _, wrong := range []*unstructured.Unstructured{
			object("TalosConfig", "ready", "{configContract: v1.99}"),
			object("TalosControlPlaneTemplate", "ready", "{template: {spec: {talosConfigSpec: {configContract: v1.99}}}}"),
		} {
			err := admin.Create(ctx, wrong, client.DryRunAll)
			if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "not known to this release") {
				return false, nil
			}
		}

		return true, nil
	})
}

// object builds an Ichor object from its spec in YAML.
func object(kind, name, spec string) *unstructured.Unstructured {
	content := map[string]any{}
	if err := yaml.Unmarshal([]byte(spec), &content); err != nil {
		panic(fmt.Sprintf("%s: %v", name, err))
	}

	version := bootstrapv1.GroupVersion
	if strings.HasPrefix(kind, "TalosControlPlane") {
		version = controlplanev1.GroupVersion
	}

	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": version.String(),
		"kind":       kind,
		"metadata":   map[string]any{"name": name, "namespace": "default"},
		"spec":       content,
	}}
}

// create creates an object that is deleted when the test ends.
func create(t *testing.T, made client.Object) {
	t.Helper()

	g := NewWithT(t)
	g.Expect(admin.Create(t.Context(), made)).To(Succeed())
	t.Cleanup(func() {
		g.Expect(client.IgnoreNotFound(admin.Delete(context.WithoutCancel(t.Context()), made))).To(Succeed())
	})
}

// mergePatch returns a JSON merge patch from YAML.
func mergePatch(text string) client.Patch {
	data, err := yaml.YAMLToJSON([]byte(text))
	utilruntime.Must(err)

	return client.RawPatch(types.MergePatchType, data)
}

// warnings returns the API server's warnings so far, one in each line.
func warnings() string { return string(warned.Contents()) }

// expectVerdict checks that an object was accepted if want is empty, and otherwise that it is invalid with want in the message.
func expectVerdict(g *WithT, err error, want string) {
	if want == "" {
		g.Expect(err).NotTo(HaveOccurred())

		return
	}

	pattern := regexp.QuoteMeta(want)
	if *oldest {
		// For a CEL rule, that version prints the type of the value.
		pattern = regexp.MustCompile(`Invalid value: (\S+: )?`).ReplaceAllString(pattern, `Invalid value: (${1}|"\w+": )`)
	}

	g.Expect(err).To(And(MatchError(MatchRegexp(pattern)), MatchError(apierrors.IsInvalid, "is invalid")))
}
