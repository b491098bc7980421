// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	componentlogs "k8s.io/component-base/logs"
	"k8s.io/klog/v2"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/bootstrap/setup"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

// The manager under test runs as this user, with only the permissions in config/bootstrap/rbac.
const managerUser = "system:serviceaccount:ichor-bootstrap-system:ichor-bootstrap-manager"

// settle is how long the manager batches changes before it updates the status of patches: a tenth of the production value.
const settle = 500 * time.Millisecond

// The management cluster of this package: a real API server with the real Cluster API core manager, and the manager of
// the bootstrap provider in this process.
var (
	cluster *harness.ManagementCluster
	admin   client.Client
	logs    = &buffer{}
	traffic = &requests{}
)

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%v\n", err)
		code = 1
	}

	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	// Run many tests at once, because they mostly wait for the API server and the managers.
	if err := harness.Parallel(12); err != nil {
		return 1, err
	}

	logger := harness.NewLogger(logs)
	ctrl.SetLogger(logger)
	klog.SetLogger(logger)

	// The Kubernetes client uses this verbosity to decide whether to log requests.
	if _, err := componentlogs.GlogSetter("7"); err != nil {
		return 1, err
	}

	root := filepath.Join("..", "..", "..")

	crds, err := harness.ReadCRDs(filepath.Join(root, "config", "bootstrap", "crd", "bases"))
	if err != nil {
		return 1, err
	}

	rbac := filepath.Join(root, "config", "bootstrap", "rbac")

	cluster, err = harness.StartManagementCluster(ctx, harness.Options{
		CAPICore:  true,
		CRDs:      append(crds, harness.InfrastructureCRDs()...),
		Manifests: []string{filepath.Join(rbac, "aggregated_role.yaml"), filepath.Join(rbac, "role.yaml")},
	})
	if err != nil {
		return 1, err
	}

	defer func() {
		if stopErr := cluster.Stop(); err == nil {
			err = stopErr
		}
	}()

	if admin, err = client.New(cluster.Config(), client.Options{Scheme: launch.NewScheme(bootstrapv1.AddToScheme, ipamv1.AddToScheme)}); err != nil {
		return 1, err
	}

	if err := bindManager(ctx); err != nil {
		return 1, err
	}

	stop, err := startManager(ctx, traffic)
	if err != nil {
		return 1, err
	}

	defer func() {
		if stopErr := stop(); err == nil {
			err = stopErr
		}
	}()

	code = m.Run()

	// After a failure, print the panics that controllers recovered from. The log may be the only sign of such a panic,
	// because a test that has finished can no longer be marked as failed.
	if code != 0 {
		for line := range strings.Lines(logs.String()) {
			if strings.Contains(line, "[recovered]") {
				fmt.Fprint(os.Stderr, line)
			}
		}
	}

	if strings.Contains(logs.String(), "is forbidden: User ") {
		return 1, errors.New("the log has a forbidden request: add the permission to config/bootstrap/rbac")
	}

	return code, nil
}

func bindManager(ctx context.Context) error {
	return admin.Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "manager"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "manager-role"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: managerUser}},
	})
}

// startManager starts a manager in this process and waits until it is running. The returned function stops it.
func startManager(ctx context.Context, counter *requests) (func() error, error) {
	config, err := cluster.UserConfig(managerUser)
	if err != nil {
		return nil, err
	}

	config.Wrap(counter.wrap)

	webhooks, err := cluster.NewWebhookServer()
	if err != nil {
		return nil, err
	}

	options := setup.NewOptions()
	options.KubeAPIQPS = -1
	options.Settle = settle
	// Generating an RSA key takes ten seconds under the race detector. TestBundleOfAnotherProviderIsAdoptedUnchanged covers RSA.
	options.Bundle = []secrets.Option{secrets.WithECDSAServiceAccountKey()}
	options.HealthAddress = "0"
	options.WebhookPort = webhooks.Port
	options.WebhookCertDir = webhooks.CertDir
	options.Diagnostics.DiagnosticsAddress = "0"
	options.Diagnostics.InsecureDiagnostics = true
	options.Diagnostics.TLSMinVersion = "VersionTLS12"

	ctx, cancel := context.WithCancel(ctx)

	mgr, err := setup.NewManager(ctx, config, options, func(o *ctrl.Options) {
		// Skip the check for unique controller names, because several managers run in this process.
		o.Controller.SkipNameValidation = new(true)
		// In production the Pod's grace period limits shutdown. Here a worker may be mid-render on a busy machine, and a
		// shutdown timeout would fail the package after the last test.
		o.GracefulShutdownTimeout = new(waitTimeout)
	})
	if err != nil {
		cancel()

		return nil, err
	}

	counter.cache = mgr.GetCache()

	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()

	synced, stopSync := context.WithTimeout(ctx, waitTimeout)
	defer stopSync()

	if !mgr.GetCache().WaitForCacheSync(synced) {
		cancel()

		return nil, fmt.Errorf("the manager's cache does not fill: %w", <-ended)
	}

	return func() error {
		cancel()

		return <-ended
	}, nil
}

// buffer collects log output.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.text.Write(p)
}

func (b *buffer) String() string { return b.since(0) }

// since returns the log output after the given byte offset.
func (b *buffer) since(size int) string {
	b.mu.Lock()
	defer b.mu.Unlock()

	return string(b.text.Bytes()[size:])
}

// lines is since, split into lines.
func (b *buffer) lines(size int) []string { return strings.Split(b.since(size), "\n") }

func (b *buffer) size() int {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.text.Len()
}

// requests records one manager's API writes and uncached reads.
type requests struct {
	cache client.Reader

	mu    sync.Mutex
	seen  []string
	tried []string
	hooks map[string]*hook

	// instead holds the request interceptors, by namespace.
	instead map[string]answer
}

// hook is a function that runs before a matching API request. done is closed when it has finished.
type hook struct {
	do    func()
	begun bool
	done  chan struct{}
}

// answer is an interceptor: given the transport to the API server, it returns a transport that may replace the server's
// responses.
type answer func(server http.RoundTripper) http.RoundTripper

// intercept changes the responses to all further requests in a namespace.
func (r *requests) intercept(namespace string, by answer) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.instead == nil {
		r.instead = map[string]answer{}
	}

	r.instead[namespace] = by
}

// server returns the API server's handler for a request, wrapped by its namespace's interceptor.
func (r *requests) server(request *http.Request, server http.RoundTripper) http.RoundTripper {
	_, rest, _ := strings.Cut(request.URL.Path, "/namespaces/")
	namespace, _, _ := strings.Cut(rest, "/")

	r.mu.Lock()
	defer r.mu.Unlock()

	if by, ok := r.instead[namespace]; ok {
		return by(server)
	}

	return server
}

// before runs a function once, right before the next matching request, such as "POST
// /api/v1/namespaces/NAMESPACE/secrets". The test must defer the returned function, which waits for it. Otherwise a
// failure after the test has ended fails the package without a message.
func (r *requests) before(request string, do func()) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.hooks == nil {
		r.hooks = map[string]*hook{}
	}

	h := &hook{do: do, done: make(chan struct{})}
	r.hooks[request] = h

	return func() {
		r.mu.Lock()
		begun := h.begun
		h.begun = true // prevents it from running later
		r.mu.Unlock()

		if begun {
			<-h.done
		}
	}
}

// due returns the test hook that is registered to run before the request.
func (r *requests) due(request string) func() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.tried = append(r.tried, request)

	h := r.hooks[request]
	delete(r.hooks, request)

	if h == nil || h.begun {
		return nil
	}

	h.begun = true

	return func() {
		defer close(h.done)

		h.do()
	}
}

// count returns how often the manager sent the given "METHOD PATH" request, including attempts that the API server rejected.
func (r *requests) count(request string) int {
	r.mu.Lock()
	defer r.mu.Unlock()

	return len(slices.DeleteFunc(slices.Clone(r.tried), func(each string) bool { return each != request }))
}

func (r *requests) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(request *http.Request) (*http.Response, error) {
		if do := r.due(request.Method + " " + request.URL.Path); do != nil {
			do()
		}

		response, err := r.server(request, next).RoundTrip(request)
		if err == nil {
			lagging(request, response)
		}

		// A rejected request, such as a stale patch or a create that lost a race, changed nothing.
		if err == nil && response.StatusCode < http.StatusBadRequest {
			r.note(request)
		}

		return response, err
	})
}

// note records a request, except cache lists and watches, discovery and events.
func (r *requests) note(request *http.Request) {
	path := request.URL.Path

	// A dry run writes nothing.
	if request.URL.Query().Has("dryRun") || strings.Contains(path, "/events") || !strings.Contains(path, "/namespaces/") {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	r.seen = append(r.seen, request.Method+" "+path)
}

// in returns the requests in a namespace, in order, without the path prefix.
func (r *requests) in(namespace string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()

	var found []string

	for _, each := range r.seen {
		if _, path, ok := strings.Cut(each, "/namespaces/"+namespace+"/"); ok {
			method, _, _ := strings.Cut(each, " ")
			found = append(found, method+" "+path)
		}
	}

	return found
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }
