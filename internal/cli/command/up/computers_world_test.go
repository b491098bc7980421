// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/plantest"
)

// site is one cluster and two computers. A node's config is the install disk in the patch of its host, which is new in each edit.
type site struct {
	computers []*computer

	// workload is the cluster's Kubernetes API.
	workload client.WithWatch
	down     atomic.Bool

	mu      sync.Mutex
	seen    map[string]int
	configs map[string]string
	edits   int

	// lastChanger is the run that changed a node last. replaced are those that changed one before it.
	lastChanger *run
	replaced    []*run
}

// computer has its own management cluster, state directory and checkout.
type computer struct {
	*world

	site     *site
	name     string
	key      *statekey.Key
	takeOver bool
	revert   bool

	// lossy is true while the reply to every tenth write to the cluster is lost.
	lossy bool

	// known are the configs that the checkout has or had, or whose loss the user has accepted.
	checkout commit
	known    map[string]bool

	backups []backup

	// The rest belongs to one run. A suspended computer does nothing, and a killed one keeps nothing that it does afterwards.
	current           *run
	output            strings.Builder
	suspended, killed atomic.Bool
}

// backup is the content of a state directory.
type backup struct {
	files   map[string][]byte
	objects local.Objects
}

var errCutOff = errors.New("connection refused")

// newSite creates the cluster from computer A. B has only the folder and the key.
func newSite(t *testing.T, seed uint64, seen map[string]int) *site {
	t.Helper()

	s := &site{seen: seen, configs: map[string]string{}}
	ca, err := statekey.NewCA(time.Now())
	key := statekey.New(ca)

	for i, name := range []string{"A", "B"} {
		c := &computer{world: newWorld(t, 2*seed+uint64(i), map[string]int{}), site: s, name: name, key: key, checkout: firstCommit()}
		c.known = map[string]bool{"/dev/sda": true}
		c.untilInterrupt = -1
		c.backups = []backup{{}}
		s.computers = append(s.computers, c)
	}

	a := s.computers[0]
	a.must(err)
	a.world.up(a.checkout, false, false)

	// Only a running cluster has no host in maintenance mode.
	for _, server := range s.computers[1].servers {
		server.machine = "other"
	}

	for _, m := range a.snapshot().machines {
		s.configs[consent.HostOf(&m)] = "/dev/sda"
	}

	s.workload = newAPI(a.api.Scheme())
	s.convergesFrom(a)

	return s
}

func (s *site) count(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.seen[event]++
}

func (c *computer) configOf(host string) string {
	return c.checkout.hosts[slices.IndexFunc(c.checkout.hosts, func(h hostFile) bool { return h.name == host })].disk
}

func (c *computer) edit() {
	c.site.mu.Lock()
	defer c.site.mu.Unlock()

	c.site.edits++
	host := pick(c.random, slices.Sorted(maps.Keys(c.site.configs))...)
	config := fmt.Sprint("/dev/edit", c.site.edits)

	c.checkout.hosts = slices.Clone(c.checkout.hosts)
	c.checkout.hosts[slices.IndexFunc(c.checkout.hosts, func(h hostFile) bool { return h.name == host })].disk = config
	c.known[config] = true
}

func (c *computer) pull(other *computer) {
	c.site.mu.Lock()
	defer c.site.mu.Unlock()

	c.checkout = other.checkout
	maps.Copy(c.known, other.known)
}

var outcome = regexp.MustCompile(`is in use by|was killed or cut off|Continuing from the state|is older|May revert an edit|May overwrite|cannot confirm|has taken|has stopped`)

// up runs the command with --yes, and kills it after its lifetime.
func (c *computer) up(lifetime time.Duration, watch bool) (err error) {
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()

	c.output.Reset()
	c.killed.Store(false)

	left := make(chan backup, 1)
	kill := time.AfterFunc(lifetime, func() {
		c.killed.Store(true)
		left <- c.backUp()

		cancel()
	})

	defer func() {
		if !kill.Stop() {
			c.restore(<-left)
			c.site.count("killed")
		}

		c.t.Logf("%s, %s with %v:\n%s%v\n\n", time.Now().Format(time.TimeOnly), c.name, c.checkout.hosts, &c.output, err)

		for _, event := range outcome.FindAllString(fmt.Sprint(&c.output, err), -1) {
			c.site.count(event)
		}
	}()

	o := c.options(watch)
	if err := o.open(ctx); err != nil {
		return err
	}
	defer o.State.Unlock()

	c.importPulledObjects()
	c.current = &run{Options: o, server: c, client: c.user(), reader: c.api, guard: consent.NewGuard("lab")}

	return c.current.runAsHolder(ctx)
}

func (c *computer) options(watch bool) Options {
	o := c.world.options(c.checkout, &c.output)
	o.State = &local.State{Dir: c.state.Dir}
	o.State.Record, _ = o.State.Saved() // Lock reports an error.
	o.Watch = watch
	o.Timeout = time.Minute
	o.Confirm = func(context.Context) error { return nil }

	o.Prune = true
	o.Revert = c.revert

	o.Share.State = o.State
	o.Share.Given = c.key
	o.Share.Name = "up on " + c.name
	o.Share.TakeOver = c.takeOver
	o.Share.Connect = func(*clusterv1.Cluster, statekey.CA) (client.Client, error) { return c.workloadClient(), nil }
	o.RunningConfigs = func(context.Context, client.Reader, *clusterv1.Cluster) map[string]string {
		hashes := map[string]string{}
		for _, m := range c.snapshot().machines {
			hashes[m.Name] = c.site.configOf(consent.HostOf(&m))
		}

		return hashes
	}

	return o
}

func (s *site) configOf(host string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.configs[host]
}

func (c *computer) workloadClient() client.Client {
	cutOff := func() bool { return c.site.down.Load() || c.killed.Load() || c.suspended.Load() }

	return interceptor.NewClient(c.site.workload, interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			if cutOff() {
				return errCutOff
			}

			return api.Get(ctx, key, object)
		},
		Update: func(ctx context.Context, api client.WithWatch, object client.Object, _ ...client.UpdateOption) error {
			err := api.Update(ctx, object)
			if c.lossy && strings.HasSuffix(object.GetResourceVersion(), "7") {
				return errCutOff
			}

			return err
		},
	})
}

func (c *computer) snapshot() snapshot {
	s, err := c.observe(c.t.Context())
	c.must(err)

	return s
}

// Failure takes one step of a config change. Like the executor, it stores its record before it calls the node.
func (c *computer) Failure() error {
	ctx := c.t.Context()
	s := c.snapshot()

	for i := range s.machines {
		if c.killed.Load() || c.suspended.Load() || c.step(ctx, &s.machines[i]) {
			return plantest.Store(ctx, c.api, s.cluster, schedule.Plan{})
		}
	}

	c.publish(ctx, s)

	return nil
}

func (c *computer) step(ctx context.Context, m *clusterv1.Machine) (busy bool) {
	host := consent.HostOf(m)
	patch := &bootstrapv1.TalosConfigPatch{}
	state, err := nodeops.StateOf(m)
	c.must(errors.Join(err, c.api.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: host}, patch)))

	desired := *patch.Spec.Documents[0].Config.Machine.Install.Disk
	running := c.site.configOf(host)

	if running == desired {
		if busy = state.Running() || m.Annotations[bootstrapv1.RunningHashAnnotation] != running; busy {
			m.Annotations[bootstrapv1.RunningHashAnnotation] = running
			c.must(errors.Join(state.End().Store(m.Annotations), c.api.Update(ctx, m)))
		}

		return busy
	}

	state.Record = nodeops.Record{ID: "id", Work: nodeops.Work{ConfigHash: nodeops.ConfigHash(desired)}, Before: nodeops.Before{ConfigHash: nodeops.ConfigHash(running)}}
	c.must(state.At(nodeops.StepTry, time.Now()).Store(m.Annotations))

	m.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("Machine"))
	content, err := json.Marshal(m)
	c.must(err)

	if c.current.announce(ctx, local.KeyOf(clusterv1.GroupVersion.WithResource("machines").GroupResource(), m.Namespace, m.Name), content) == nil {
		c.must(c.api.Update(ctx, m))
		c.change(host, desired)
	}

	return true
}

// change checks the invariants.
func (c *computer) change(host, config string) {
	s := c.site

	s.mu.Lock()
	defer s.mu.Unlock()

	c.Expect(slices.Contains(s.replaced, c.current)).To(BeFalse(), "%s changes %s, although another run has changed a node since it did", c.name, host)

	if s.lastChanger != c.current {
		s.replaced = append(s.replaced, s.lastChanger)
		s.lastChanger = c.current
	}

	c.acceptWarnings()
	c.Expect(c.known).To(HaveKey(s.configs[host]), "%s silently reverts an edit on %s", c.name, host)

	s.configs[host] = config
	s.seen[map[bool]string{false: "changed a node", true: "changed a node alone"}[s.down.Load()]]++
}

var warning = regexp.MustCompile(`(?m)^.*(May revert an edit|changed from elsewhere).*$`)

// acceptWarnings lets the user replace the current config of each host that this run has warned about, and any with --revert.
func (c *computer) acceptWarnings() {
	warnings := strings.Join(warning.FindAllString(c.output.String(), -1), "\n")

	for host, config := range c.site.configs {
		c.known[config] = c.known[config] || c.revert || strings.Contains(warnings, host)
	}

	maps.DeleteFunc(c.known, func(_ string, known bool) bool { return !known })
}

// StartManagers follows the user's consent, which still counts if the run is killed before it changes the node.
func (c *computer) StartManagers(context.Context, local.ManagerFlags) error {
	c.site.mu.Lock()
	defer c.site.mu.Unlock()

	c.acceptWarnings()

	return nil
}

var storedKinds = map[schema.GroupVersion][]string{
	{Version: "v1"}:               {"Secret", "ConfigMap"},
	clusterv1.GroupVersion:        {"Cluster", "MachineDeployment", "Machine"},
	bootstrapv1.GroupVersion:      {"TalosClusterConfig", "TalosConfigTemplate", "TalosConfigPatch"},
	controlplanev1.GroupVersion:   {"TalosControlPlane"},
	infrastructurev1.GroupVersion: {"TalosHost", "TalosHostMachineTemplate"},
}

func (c *computer) Export(ctx context.Context) (local.Objects, error) {
	objects := local.Objects{}

	for version, kinds := range storedKinds {
		for _, kind := range kinds {
			list := &unstructured.UnstructuredList{}
			list.SetGroupVersionKind(version.WithKind(kind + "List"))
			c.must(c.api.List(ctx, list))

			resource, _ := meta.UnsafeGuessKindToResource(version.WithKind(strings.Replace(kind, "Patch", "Patche", 1)))

			for _, item := range list.Items {
				objects[local.KeyOf(resource.GroupResource(), item.GetNamespace(), item.GetName())], _ = item.MarshalJSON()
			}
		}
	}

	return objects, nil
}

func (c *computer) load(objects local.Objects) {
	c.api = newAPI(c.api.Scheme())

	for _, content := range objects {
		object := &unstructured.Unstructured{}
		c.must(object.UnmarshalJSON(content))
		object.SetResourceVersion("")
		c.must(c.api.Create(c.t.Context(), object))
	}
}

// importPulledObjects does what the start of etcd does.
func (c *computer) importPulledObjects() {
	path := c.state.Path("import.tar.zst")

	if content, err := os.ReadFile(path); err == nil {
		archive, err := c.state.Decode(content)
		c.must(errors.Join(err, os.Remove(path)))
		c.load(archive.Objects)
	}
}

func (c *computer) backUp() backup {
	b := backup{files: map[string][]byte{}}
	b.objects, _ = c.Export(c.t.Context())

	entries, err := os.ReadDir(c.state.Dir)
	c.must(err)

	for _, entry := range entries {
		b.files[entry.Name()], err = os.ReadFile(c.state.Path(entry.Name()))
		c.must(err)
	}

	return b
}

func (c *computer) restore(b backup) {
	c.must(errors.Join(os.RemoveAll(c.state.Dir), os.Mkdir(c.state.Dir, 0o700)))

	for name, content := range b.files {
		c.must(c.state.Write(name, content))
	}

	c.load(b.objects)
}

func (c *computer) becomeAnotherManager(ctx context.Context, sameKey bool) {
	cluster := c.snapshot().cluster
	c.must(c.api.Delete(ctx, cluster))

	if cluster.UID, cluster.ResourceVersion = "another", ""; !sameKey {
		c.key = statekey.New(c.key.CA)
	}

	c.must(errors.Join(c.api.Create(ctx, cluster), os.Remove(c.state.Path("copy.json")), os.Remove(c.state.Path(local.SecretsFile))))
}
