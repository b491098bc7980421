// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// clientOf returns a client with the permissions of a user and its groups.
func clientOf(t *testing.T, user string, groups ...string) client.Client {
	t.Helper()

	g := NewWithT(t)
	config, err := cluster.UserConfig(user, groups...)
	g.Expect(err).NotTo(HaveOccurred())

	c, err := client.New(config, client.Options{Scheme: stage.NewScheme()})
	g.Expect(err).NotTo(HaveOccurred())

	return c
}

// bind gives the user with the name of a shipped role that role in a namespace.
func bind(t *testing.T, namespace, role string) {
	t.Helper()

	create(t, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: role},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "ichor-controlplane-" + role},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: role}},
	})
}

func patchJSON(format string, args ...any) client.Patch {
	return client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))
}

func TestTalosNodeNamesWhoChangedEachRequest(t *testing.T) {
	g := NewWithT(t)
	node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "stamped"}}
	node.Spec = controlplanev1.TalosNodeSpec{Retry: "1", RequestedBy: controlplanev1.Requesters{Retry: "moved"}}
	create(t, node)

	for _, step := range []struct {
		user, spec string
		want       controlplanev1.Requesters
	}{
		{"first", `{"reboot":"1"}`, controlplanev1.Requesters{Reboot: "first", Retry: "moved"}},
		{"second", `{"abort":"1","requestedBy":{"abort":"first"}}`, controlplanev1.Requesters{Reboot: "first", Abort: "second", Retry: "moved"}},
		{"third", `{"requestedBy":null}`, controlplanev1.Requesters{Reboot: "first", Abort: "second", Retry: "moved"}},
		{"third", `{"reboot":null,"retry":"2"}`, controlplanev1.Requesters{Reboot: "third", Abort: "second", Retry: "third"}},
		{"fourth", `null`, controlplanev1.Requesters{Reboot: "third", Abort: "fourth", Retry: "fourth"}},
	} {
		g.Expect(clientOf(t, step.user, "system:masters").Patch(t.Context(), node, patchJSON(`{"spec":%s}`, step.spec))).To(Succeed())
		g.Expect(node.Spec.RequestedBy).To(Equal(step.want), step.spec)
	}
}

func TestTalosConsentNamesWhoCreatedItAndCannotChange(t *testing.T) {
	g := NewWithT(t)
	consent := &controlplanev1.TalosConsent{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "stamped", Finalizers: []string{"example.com/test"}}}
	consent.Spec = controlplanev1.TalosConsentSpec{ClusterName: "absent", ID: "id", AcceptedBy: "other"}
	create(t, consent)

	g.Expect(consent.Spec.AcceptedBy).To(Equal("admin"))
	g.Expect(admin.Patch(t.Context(), consent, patchJSON(`{"spec":{"acceptedBy":"other"}}`))).To(MatchError(ContainSubstring("cannot be changed")))
	g.Expect(admin.Patch(t.Context(), consent, patchJSON(`{"metadata":{"finalizers":null}}`))).To(Succeed())
}

func TestOperatorChangesOnlyTheSpecOfATalosNode(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "guarded", Annotations: map[string]string{"kept": ""}}}
	create(t, node)
	bind(t, "default", "operator")

	operator := client.NewDryRunClient(clientOf(t, "operator"))

	for _, metadata := range []string{
		`{"finalizers":["example.com/hold"]}`, `{"labels":{"cluster.x-k8s.io/cluster-name":"other"}}`,
		`{"annotations":{"clusterctl.cluster.x-k8s.io/block-move":""}}`, `{"annotations":null}`,
		`{"ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"p","uid":"p"}]}`,
	} {
		patch := patchJSON(`{"metadata":%s}`, metadata)

		// The binding and the policy take effect with a delay.
		g.Eventually(operator.Patch, "1m", "100ms").WithArguments(ctx, node, patch).Should(MatchError(ContainSubstring("Set only spec.reboot")), metadata)
		g.Expect(admin.Patch(ctx, node, patch, client.DryRunAll)).To(Succeed())
	}

	applied := `{"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{}"}},"spec":{"reboot":"1"}}`
	g.Expect(operator.Patch(ctx, node, patchJSON("%s", applied))).To(Succeed())
	g.Expect(operator.Status().Patch(ctx, node, patchJSON(`{"status":{"state":"Done"}}`))).To(MatchError(ContainSubstring("forbidden")))
}

func TestRetiredAnnotationIsRejectedWithItsReplacement(t *testing.T) {
	newMachine := func() client.Object {
		m := &clusterv1.Machine{Spec: clusterv1.MachineSpec{ClusterName: "absent"}}
		m.Spec.Bootstrap.DataSecretName = new("data")
		m.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{APIGroup: "infrastructure.cluster.x-k8s.io", Kind: "SimMachine", Name: "m"}

		return m
	}
	newControlPlane := func() client.Object { return builder.ControlPlane("absent", "cp", 1).Objects()[1] }

	for name, test := range map[string]struct {
		object      client.Object
		replacement string
	}{
		"reboot":          {newMachine(), "spec.reboot"},
		"abort-operation": {newMachine(), "spec.abort"},

		"overwrite-disks":      {newMachine(), "accept ID"},
		"accept-disks":         {newMachine(), "accept ID"},
		"erase-volumes":        {newMachine(), "accept ID"},
		"insist":               {newControlPlane(), "accept ID"},
		"etcd-lost":            {newControlPlane(), "accept ID"},
		"erase-former-members": {newControlPlane(), "accept ID"},

		"rotate-talos-ca":      {newControlPlane(), "spec.rotate"},
		"rotate-kubernetes-ca": {newControlPlane(), "spec.rotate"},
		"rotate":               {&corev1.Secret{}, "delete the Secret"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			ctx := t.Context()
			key := control.group + "/" + name
			set := func(value string) client.Patch { return patchJSON(`{"metadata":{"annotations":{%q:%s}}}`, key, value) }
			rejected := MatchError(And(ContainSubstring(name), ContainSubstring(test.replacement)))

			// A restore from a backup creates the object with the annotation.
			object := test.object
			object.SetNamespace("default")
			object.SetName(name)
			object.SetAnnotations(map[string]string{key: "stored"})
			create(t, object)

			g.Eventually(admin.Patch, "1m", "100ms").WithArguments(ctx, object, set(`"new"`), client.DryRunAll).Should(rejected)
			g.Expect(admin.Patch(ctx, object, patchJSON(`{"metadata":{"labels":{"other":""}}}`))).To(Succeed())
			g.Expect(admin.Patch(ctx, object, set("null"))).To(Succeed())
			g.Expect(admin.Patch(ctx, object, set(`""`))).To(rejected)
			g.Expect(clientOf(t, "system:serviceaccount:capi-system:capi-manager", "system:masters").Patch(ctx, object, set(`""`))).To(Succeed())
		})
	}
}

// The annotation would count again after a cancellation, and start a rotation that nobody has asked for.
func TestRotationFieldIsRejectedBesideItsStoredAnnotation(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	key := control.group + "/rotate-talos-ca"

	tcp := builder.ControlPlane("absent", "cp", 1).Objects()[1]
	tcp.SetNamespace("default")
	tcp.SetName("stored-rotation")
	tcp.SetAnnotations(map[string]string{key: "a"})
	create(t, tcp)

	g.Expect(admin.Patch(ctx, tcp, patchJSON(`{"spec":{"rotate":{"talosCA":"b"}}}`))).To(MatchError(ContainSubstring("replaces the annotation " + key)))
	g.Expect(admin.Patch(ctx, tcp, patchJSON(`{"spec":{"rotate":{"kubernetesCA":"b"}}}`))).To(Succeed())
	g.Expect(admin.Patch(ctx, tcp, patchJSON(`{"metadata":{"annotations":{%q:null}},"spec":{"rotate":{"talosCA":"b"}}}`, key))).To(Succeed())
}

func TestTakeOverAnnotationAcceptsAUIDButNoNewTerm(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	key := control.group + "/take-over"
	set := func(value string) client.Patch { return patchJSON(`{"metadata":{"annotations":{%q:%q}}}`, key, value) }

	cluster := &clusterv1.Cluster{Spec: clusterv1.ClusterSpec{Paused: new(true)}}
	cluster.Namespace = "default"
	cluster.Name = "take-over"
	cluster.Annotations = map[string]string{key: "term-1"}
	create(t, cluster)

	g.Eventually(admin.Patch, "1m", "100ms").WithArguments(ctx, cluster, set("term-2"), client.DryRunAll).Should(MatchError(ContainSubstring("accept ID")))
	g.Expect(admin.Patch(ctx, cluster, patchJSON(`{"metadata":{"labels":{"other":""}}}`))).To(Succeed())
	g.Expect(admin.Patch(ctx, cluster, set(string(cluster.UID)))).To(Succeed())
}
