// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/webui"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// documentedRoles returns what the manual asks for to see every panel: the shipped viewer role with Secrets and ConfigMaps in the
// Clusters' namespace, and the shipped installation-reader role in the manager's.
func (w *world) documentedRoles() (clusters, manager *rbacv1.Role) {
	manifest, err := os.ReadFile("../../../config/controlplane/rbac/user_roles.yaml")
	w.Expect(err).NotTo(HaveOccurred())

	shipped := &rbacv1.RoleList{}
	w.Expect(yaml.UnmarshalStrict(manifest, shipped)).To(Succeed())

	named := func(name string) *rbacv1.Role {
		role := lists.First(shipped.Items, func(role rbacv1.Role) bool { return role.Name == name })

		return &rbacv1.Role{ObjectMeta: role.ObjectMeta, Rules: role.Rules}
	}

	clusters = named("viewer")
	clusters.Rules = append(clusters.Rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"configmaps", "secrets"}, Verbs: []string{"get"}})
	manager = named("installation-reader")
	manager.Namespace = "ichor-controlplane-system"

	return clusters, manager
}

// grant creates a Role and binds it to a user. The namespace defaults to the scenario's.
func (w *world) grant(user string, role *rbacv1.Role) {
	role.Namespace = cmp.Or(role.Namespace, w.Namespace)

	w.Expect(errors.Join(w.Client.Create(w.Ctx, role), w.Client.Create(w.Ctx, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: role.Namespace, Name: user}, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: role.Name},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}},
	}))).To(Succeed())
}

func (w *world) lackPermissions(t *testing.T) {
	const user = "viewer"

	role, _ := w.documentedRoles()
	complete := role.DeepCopy().Rules

	for i := range role.Rules {
		role.Rules[i].Resources = slices.DeleteFunc(role.Rules[i].Resources, func(resource string) bool { return resource == "events" || resource == "secrets" })
	}

	role.Rules = slices.DeleteFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return len(rule.Resources) == 0 })
	w.grant(user, role)

	kubeconfig, err := w.UserKubeconfig(user)
	w.Expect(err).NotTo(HaveOccurred())

	ui := webui.Start(t, "--kubeconfig", kubeconfig, "-n", w.Namespace)
	machine := w.cluster + "/machines/db-1"

	w.shows(t, ui, w.cluster, "nodes", `^# Machine .* db-1 `)
	w.shows(t, ui, w.cluster, "events", `Unavailable Failed to read Events: .*cannot list resource "events".* Grant this RBAC permission`)
	w.shows(t, ui, w.cluster, "etcd", `Unavailable .*cannot get resource "secrets"`)
	w.shows(t, ui, w.cluster+"/storage", "verdicts", `Unavailable .*cannot get resource "secrets"`)
	w.shows(t, ui, machine, "running", `Unavailable .*cannot get resource "secrets"`)
	w.shows(t, ui, machine, "config", `Unavailable .*cannot get resource "secrets".* /params/vm.swappiness 10 Cluster`)

	if _, err := chromium(); err == nil {
		b := openBrowser(t, ui)
		b.open(w.cluster)
		b.checkPage("forbidden")
	}

	w.Patch(role, role.Name, func() { role.Rules = complete })

	for _, path := range []string{"/", w.cluster, w.cluster + "/storage", machine} {
		w.Eventually(func() ([]string, error) {
			page, err := ui.Get(path)

			return page.Values("data-notice"), err
		}).Should(BeEmpty(), path)
	}

	w.Expect(w.Requests(user)).To(HaveEach(HaveField("Verb", BeElementOf("get", "list", "watch"))))
}

// cable is a proxy to the test's API server that can be disconnected, or hold back the responses.
type cable struct {
	net.Listener

	mu        sync.Mutex
	unplugged bool
	open      []net.Conn

	// silence is locked while the responses are held back.
	silence sync.RWMutex
}

// held is a connection whose writes wait while its cable is silent.
type held struct {
	io.Writer

	cable *cable
}

func (h held) Write(data []byte) (int, error) {
	h.cable.silence.RLock()
	defer h.cable.silence.RUnlock()

	return h.Writer.Write(data)
}

func newCable(t *testing.T, to string) *cable {
	t.Helper()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	c := &cable{Listener: listener}

	t.Cleanup(func() {
		_ = c.Close()
		c.unplug(true)
	})

	go func() {
		for {
			near, err := c.Accept()
			if err != nil {
				return
			}

			c.forward(near, to)
		}
	}()

	return c
}

func (c *cable) forward(near net.Conn, to string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.unplugged {
		_ = near.Close()

		return
	}

	far, err := net.Dial("tcp", to)
	if err != nil {
		_ = near.Close()

		return
	}

	c.open = append(c.open, near, far)

	go func() { _, _ = io.Copy(far, near) }()
	go func() { _, _ = io.Copy(held{near, c}, far) }()
}

func (c *cable) unplug(unplugged bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, conn := range c.open {
		_ = conn.Close()
	}

	c.unplugged = unplugged
	c.open = nil
}

func (w *world) loseWatch(t *testing.T) {
	server, err := url.Parse(w.Config().Host)
	w.Expect(err).NotTo(HaveOccurred())

	cable := newCable(t, server.Host)
	ui := webui.Start(t, "--kubeconfig", w.KubeconfigPath(), "--server", "https://"+cable.Addr().String(), "-A")
	config := w.cluster + "/machines/db-1?q=dirty_ratio"

	w.shows(t, ui, config, "config", `^0 of \d+ values`)

	cable.unplug(true)
	w.Create(builder.Patch(scenario.Cluster, "while-unplugged", builder.Sysctl("vm.dirty_ratio", "7")))
	w.shows(t, ui, w.cluster, "nodes", `^Stale .*Machines.* Last known data is from .* db-1 `)
	w.shows(t, ui, config, "config", `^Stale .* 0 of \d+ values`)

	cable.unplug(false)
	w.shows(t, ui, config, "config", `^1 of \d+ values.* TalosConfigPatch while-unplugged`)
	w.shows(t, ui, w.cluster, "nodes", `^# Machine `)
}

func (w *world) loseWorkloadCluster(t *testing.T) {
	w.shows(t, w.ui, w.cluster+"/storage", "verdicts", `under each node's TalosStorage Node Status`)

	w.Watch.Pause(invariants.Quorum)
	w.Watch.Allow(len(w.controlPlanes) + len(workers))

	// Storage agrees with the plan at once, whether or not Longhorn has noticed.
	w.Power("web-1", infrav1.PowerOff)
	w.shows(t, w.ui, w.cluster, "nodes", ` web-1 .*the node is unreachable`)
	w.Expect(w.panel(w.ui, w.cluster+"/storage", "verdicts")).To(MatchRegexp(`web-1 (Unknown|Not ready) `))

	for _, name := range w.controlPlanes {
		w.Power(name, infrav1.PowerOff)
	}

	w.shows(t, w.ui, w.cluster+"/storage", "verdicts", `Stale .*the storage of Cluster .* Last known data is from .* db-1 Unknown 1 Unknown`)
	w.shows(t, w.ui, w.cluster+"/storage", "volumes", `Stale .* default/orders`)
	w.shows(t, w.ui, w.cluster, "etcd", `Not responding`)
	w.shows(t, w.ui, w.cluster+"/machines/"+w.controlPlanes[0], "running", `(Stale|Unavailable) Failed to read the node of Machine`)
	w.shows(t, w.ui, w.cluster+"/machines/"+w.controlPlanes[0], "config", `/params/vm.swappiness 10`)
	w.shows(t, w.ui, w.cluster, "nodes", `^# Machine .* db-1 `)

	if _, err := chromium(); err == nil {
		b := openBrowser(t, w.ui)
		b.open(w.cluster)
		b.checkPage("unreachable-cluster")
		b.open(w.cluster + "/storage")
		b.checkPage("unreachable-storage")
	}
}
