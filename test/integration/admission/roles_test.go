// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/cmd/clusterctl/client/tree"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/webui"
)

// roles are in the order of their permissions. Each user has the name of its role.
var roles = []string{"nobody", "viewer", "operator", "admin"}

// team is a namespace with a paused Cluster, whose worker w has a failed and a running operation, and a binding per role.
type team struct{ namespace string }

func newTeam(t *testing.T, namespace string) team {
	t.Helper()

	g := NewWithT(t)
	ctx := t.Context()
	c := client.NewNamespacedClient(admin, namespace)
	paused := builder.Cluster("c").ControlPlane(builder.ControlPlane("c", "cp", 1)).With(func(c *clusterv1.Cluster) { c.Spec.Paused = new(true) })
	worker := builder.Machine("c", "w").With(func(m *clusterv1.Machine) {
		m.Labels[clusterv1.MachineDeploymentNameLabel] = "pool"
		m.Annotations = map[string]string{controlplanev1.OperationAnnotation: `{"id":"1"}`, controlplanev1.OperationFailedAnnotation: `{"kind":"Config"}`}
		m.OwnerReferences = []metav1.OwnerReference{{APIVersion: clusterv1.GroupVersion.String(), Kind: "MachineSet", Name: "pool", UID: "1", Controller: new(true)}}
	})

	g.Expect(admin.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})).To(Succeed())

	for _, object := range builder.Objects(paused, worker) {
		if kind := object.GetObjectKind().GroupVersionKind().Kind; !strings.HasPrefix(kind, "Sim") {
			g.Expect(c.Create(ctx, object)).To(Succeed())
		}
	}

	owner := &clusterv1.Cluster{}
	machine := &clusterv1.Machine{}

	g.Expect(c.Get(ctx, client.ObjectKey{Name: "c"}, owner)).To(Succeed())
	g.Expect(c.Get(ctx, client.ObjectKey{Name: "w"}, machine)).To(Succeed())
	g.Expect(client.IgnoreAlreadyExists(c.Create(ctx, delivery.NewNode(owner, machine)))).To(Succeed())

	for _, role := range roles[1:] {
		bind(t, namespace, role)
		g.Eventually(team{namespace}.may, "1m", "50ms").WithArguments(ctx, role, "list talosnodes."+control.group).Should(BeTrue())
	}

	return team{namespace}
}

// may reports whether a user has a permission such as "patch machines.cluster.x-k8s.io/status".
func (m team) may(ctx context.Context, user, permission string) (bool, error) {
	access := &authorizationv1.ResourceAttributes{Namespace: m.namespace}
	access.Verb, permission, _ = strings.Cut(permission, " ")
	permission, access.Subresource, _ = strings.Cut(permission, "/")
	access.Resource, access.Group, _ = strings.Cut(permission, ".")

	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{User: user, ResourceAttributes: access}}
	err := admin.Create(ctx, review)

	return review.Status.Allowed, err
}

func (m team) flags(t *testing.T, user string) []string {
	t.Helper()

	kubeconfig, err := cluster.UserKubeconfig(user)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	if m.namespace == "" {
		return []string{"--kubeconfig", kubeconfig}
	}

	return []string{"--kubeconfig", kubeconfig, "--namespace", m.namespace}
}

// run returns the output of a command of the CLI.
func (m team) run(t *testing.T, user, command string) string {
	t.Helper()

	var out strings.Builder

	cli.Main(slices.Concat([]string{"clusterctl-ichor"}, strings.Fields(command), m.flags(t, user)), "test",
		genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &out})

	return strings.Join(strings.Fields(out.String()), " ")
}

// The commands run in this order. Each is forbidden for the roles below its own, and does its work with its own.
// TestEachRoleIncludesTheOneBefore covers the roles above it, and TestRunningClusterIsRolledBackToAnEtcdSnapshot a restore.
func TestEachCommandWorksWithItsRoleAndNamesItOtherwise(t *testing.T) {
	m := newTeam(t, "commands")
	loss := consents.Question{Kind: consents.DataLoss, Machine: "w", Subjects: []string{"pv"}}
	asking := patchJSON(`{"status":{"conditions":[{"type":"Held","status":"True","reason":"Held","message":%q,"lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`,
		loss.List()+", run "+loss.Command())
	NewWithT(t).Expect(admin.Status().Patch(t.Context(), &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: m.namespace, Name: "w"}}, asking)).To(Succeed())

	bucket := `{"mode":"BeforeUpgrade","s3":{"endpoint":"https://127.0.0.1:1","bucket":"snapshots","credentialsSecretRef":{"name":"bucket"}}}`
	edit := patchJSON(`{"metadata":{"annotations":{%q:%q}},"spec":{"nodeOperations":{"etcdSnapshot":%s}}}`,
		controlplanev1.FormerMembersAnnotation, `[{"machine":"former"}]`, bucket)
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: m.namespace, Name: "cp"}}
	NewWithT(t).Expect(admin.Patch(t.Context(), tcp, edit)).To(Succeed())

	for _, test := range []struct{ command, role, want string }{
		{"plan", "viewer", "Cluster commands/c:"},
		{"history", "viewer", "history"},
		{"support " + filepath.Join(t.TempDir(), "support.tar.gz"), "viewer", "that needs the ClusterRole ichor-controlplane-admin"},
		{"reboot w", "operator", "Requested a reboot of w"},
		{"reboot w --cancel", "operator", "Canceled the request to reboot w"},
		{"abort w", "operator", "Requested an abort"},
		{"retry w", "operator", "Requested a retry on w"},
		{"retry", "operator", "failed or postponed operation"},
		{"accept --yes " + loss.ID(), "admin", "Stored your consent"},
		{"validate", "admin", "valid"},
		{"erase former --yes", "admin", "Stored your consent"},
		{"render", "admin", "type: worker"},
		{"explain --machine w", "admin", "set by Base layer"},
		{"images", "admin", "kube-apiserver"},
		{"diff", "admin", `secrets "c-talos" not found`},
		{"enable-operations", "admin", "Enabled node operations"},
		{"rotate-ca --yes", "admin", "Requested a rotation"},
		{"etcd list", "admin", `secrets "bucket" not found`},
		{"etcd snapshot", "admin", `secrets "c-talos" not found`},
		{"replace w --yes", "admin", "Requested the replacement"},
		{"delete-cluster --yes", "admin", "Requested the deletion"},
	} {
		t.Run(test.command, func(t *testing.T) {
			g := NewWithT(t)
			least := slices.Index(roles, test.role)

			for _, user := range roles[:least] {
				g.Expect(m.run(t, user, test.command)).To(ContainSubstring("needs the ClusterRole ichor-controlplane-"+test.role+", through a RoleBinding"), user)
			}

			g.Expect(m.run(t, test.role, test.command)).To(And(ContainSubstring(test.want), Not(ContainSubstring("forbidden"))))
		})
	}
}

// export finds the version of each referenced kind in its CRD, which no RoleBinding lets it read.
func TestExportNamesTheRoleThatReadsCRDs(t *testing.T) {
	g := NewWithT(t)
	m := newTeam(t, "export")
	export := func(user string) string {
		return m.run(t, user, "export --cluster c --output-dir "+filepath.Join(t.TempDir(), "c"))
	}

	g.Expect(export("nobody")).To(ContainSubstring("needs the ClusterRole ichor-controlplane-admin"))
	g.Expect(export("admin")).To(ContainSubstring("ichor-controlplane-installation-reader, through a ClusterRoleBinding"))

	create(t, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "test-export"}, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "ichor-controlplane-installation-reader"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "admin"}},
	})

	// This suite has no infrastructure provider.
	missing := MatchRegexp(`"simclusters[^"]*" not found`)
	g.Eventually(export, "1m", "100ms").WithArguments("admin").Should(And(missing, Not(ContainSubstring("forbidden"))))
}

func TestEachRoleIncludesTheOneBefore(t *testing.T) {
	g := NewWithT(t)

	var before []rbacv1.PolicyRule

	for _, name := range []string{"installation-reader", "viewer", "operator", "admin"} {
		role := &rbacv1.ClusterRole{}
		g.Expect(admin.Get(t.Context(), client.ObjectKey{Name: "ichor-controlplane-" + name}, role)).To(Succeed())
		g.Expect(role.Rules).To(ContainElements(before), name)
		g.Expect(role.Labels).NotTo(HaveKey(ContainSubstring("aggregate-to")))

		before = role.Rules
	}
}

func TestOnlyAnAdminReadsSecretsAcceptsALossOrEditsAMachine(t *testing.T) {
	m := newTeam(t, "permissions")

	for permission, least := range map[string]string{
		"list machines.cluster.x-k8s.io": "viewer", "list events": "viewer", "watch talosnodes." + control.group: "viewer",
		"patch talosnodes." + control.group: "operator",
		"get secrets":                       "admin", "list secrets": "admin", "get configmaps": "admin", "list configmaps": "admin",
		"create talosconsents." + control.group: "admin", "patch taloscontrolplanes." + control.group: "admin", "delete talosnodes." + control.group: "admin",
		"patch machines.cluster.x-k8s.io": "admin", "update machines.cluster.x-k8s.io": "admin", "delete machines.cluster.x-k8s.io": "admin",
		"patch secrets": "admin", "patch machines.cluster.x-k8s.io/status": "admin",
	} {
		t.Run(permission, func(t *testing.T) {
			for i, user := range roles {
				NewWithT(t).Expect(m.may(t.Context(), user, permission)).To(Equal(i >= slices.Index(roles, least)), user)
			}
		})
	}
}

// The manager runs with its shipped permissions too.
func TestRequestOfAnOperatorReachesTheMachineWithItsUser(t *testing.T) {
	g := NewWithT(t)
	m := newTeam(t, "delivery")
	key := client.ObjectKey{Namespace: m.namespace, Name: "w"}
	state := func() (nodeops.State, error) {
		machine := &clusterv1.Machine{}
		g.Expect(admin.Get(t.Context(), key, machine)).To(Succeed())

		return nodeops.StateOf(machine)
	}

	m.run(t, "operator", "retry w")
	m.run(t, "operator", "reboot w")
	g.Eventually(state, "1m", "50ms").Should(And(HaveField("RebootRequested()", true), HaveField("Requests.Reboot.By", "operator")))
	g.Expect(state()).To(HaveField("Failed()", true), "a retry waits for the end of the pause")

	m.run(t, "operator", "reboot w --cancel")
	g.Eventually(state, "1m", "50ms").Should(HaveField("RebootRequested()", false))
}

func TestViewerOfANamespaceIsToldWhatNeedsAClusterRoleBinding(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	m := newTeam(t, "reach")
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: m.namespace, Name: "cp"}}
	g.Expect(admin.Status().Patch(ctx, tcp, patchJSON(`{"status":{"nodeOperations":{"leaderLease":"other/ichor-controlplane-manager-leader-election"}}}`))).To(Succeed())

	bindEverywhere := func(role string) {
		create(t, &rbacv1.ClusterRoleBinding{
			ObjectMeta: metav1.ObjectMeta{Name: "test-" + role}, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "ichor-controlplane-" + role},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "viewer"}},
		})
	}
	plan := func() string { return m.run(t, "viewer", "plan") }
	planOfAll := func() string { return team{}.run(t, "viewer", "plan -A") }

	g.Expect(plan()).To(And(HavePrefix("Cluster reach/c:"), MatchRegexp("whether a manager runs: [^:]*ichor-controlplane-installation-reader")))
	g.Expect(planOfAll()).To(ContainSubstring("ichor-controlplane-viewer, through a ClusterRoleBinding"))

	bindEverywhere("installation-reader")
	g.Eventually(plan, "1m", "100ms").Should(And(ContainSubstring("No manager has looked"), Not(ContainSubstring("installation-reader"))))

	// This is what clusterctl describe cluster reads.
	described, err := tree.Discovery(ctx, clientOf(t, "viewer"), m.namespace, "c", tree.DiscoverOptions{})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(described.GetObjectsByParent(described.GetRoot().GetUID())).To(ContainElement(HaveField("GetName()", "cp")))

	page, err := webui.Start(t, m.flags(t, "viewer")...).Get("/")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(page.Values("href")).To(ContainElement(ContainSubstring("reach/c")))
	g.Expect(page.Values("data-notice")).NotTo(ContainElement(MatchRegexp("(?i)unavailable")))

	bindEverywhere("viewer")
	g.Eventually(planOfAll, "1m", "100ms").Should(ContainSubstring("reach c Needs you"))
}
