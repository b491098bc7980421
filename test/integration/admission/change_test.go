// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// checkTemplate creates a template of each kind and tries to change it. The format places a TalosConfig spec in that
// kind's spec.
//
// contract: a template is immutable, except in the topology controller's dry runs.
func TestTemplatesAreImmutableExceptInTopologyDryRuns(t *testing.T) {
	for kind, format := range map[string]string{
		"TalosConfigTemplate":       "{template: {spec: %s}}",
		"TalosControlPlaneTemplate": "{template: {spec: {talosConfigSpec: %s}}}",
	} {
		t.Run(kind, func(t *testing.T) { checkTemplate(t, kind, format) })
	}
}

// checkTemplate checks that a template kind is immutable. format is the template's spec, with a placeholder for a
// TalosConfig spec.
func checkTemplate(t *testing.T, kind, format string) {
	g := NewWithT(t)

	template := object(kind, "template", fmt.Sprintf(format, "{configContract: v1.13}"))
	create(t, template)

	// Mimic the topology controller: a forced server-side apply with its field manager. Callers add the dry-run option and
	// annotation.
	ask := func(spec string, annotations map[string]string, options ...client.ApplyOption) error {
		asked := object(kind, "template", spec)
		asked.SetAnnotations(annotations)

		options = append(options, client.FieldOwner("capi-topology"), client.ForceOwnership)

		return admin.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(asked), options...)
	}

	changed := fmt.Sprintf(format, "{configContract: v1.14, patchRefs: [{name: gpu}]}")

	dryRun := map[string]string{clusterv1.TopologyDryRunAnnotation: ""}
	immutable := And(MatchError(apierrors.IsInvalid, "is invalid"), MatchError(ContainSubstring("spec: Forbidden: templates are immutable: create a new template")))

	g.Expect(ask(changed, dryRun, client.DryRunAll)).To(Succeed(), "the topology controller's dry run")
	g.Expect(ask(changed, nil, client.DryRunAll)).To(immutable, "another client's dry run")
	g.Expect(ask(changed, dryRun)).To(immutable, "the annotation without a dry run")
	g.Expect(ask(changed, nil)).To(immutable, "a user")
	g.Expect(ask(fmt.Sprintf(format, "{configContract: v1.99}"), dryRun, client.DryRunAll)).
		To(MatchError(ContainSubstring("not known to this release")), "a template that is wrong, in the topology controller's dry run")
	g.Expect(ask(fmt.Sprintf(format, "{configContract: v1.13}"), nil)).To(Succeed(), "the same again")

	// Metadata must stay mutable, because clusterctl and the topology controller set owner references and labels.
	g.Expect(admin.Get(t.Context(), client.ObjectKeyFromObject(template), template)).To(Succeed())
	template.SetLabels(map[string]string{clusterv1.ClusterNameLabel: "c"})
	g.Expect(admin.Update(t.Context(), template)).To(Succeed(), "metadata")

	spec, _, err := unstructured.NestedMap(template.Object, "spec")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(spec).To(Equal(object(kind, "", fmt.Sprintf(format, "{configContract: v1.13}")).Object["spec"]), "nothing has been set by default or by a dry run")
}

// want is the error for a TalosConfig that has been rendered for a Machine, or empty if the change is accepted. Before
// rendering, or for a MachinePool, only an unknown contract is rejected.
//
// contract: mutable fields of a TalosConfig can change while its machine runs; changes that a running machine cannot
// apply are rejected.
func TestRunningMachineAcceptsOnlyMutableConfigChanges(t *testing.T) {
	const spec = "{configContract: v1.13, install: {disk: /dev/sda}, hostname: {source: MachineName}}"

	machine := metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "Machine", Name: "m", UID: "1", Controller: new(true)}
	pool := metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "MachinePool", Name: "m", UID: "1", Controller: new(true)}

	tests := map[string]struct{ patch, want string }{
		"patches":          {patch: "{spec: {patchRefs: [{name: gpu}]}}"},
		"installer image":  {patch: "{spec: {install: {image: 'registry.example.com/installer:v1'}}}"},
		"kernel arguments": {patch: "{spec: {install: {extraKernelArgs: [a]}}}"},
		"platform":         {patch: "{spec: {platform: Metal}}"},
		"disk":             {patch: "{spec: {install: {disk: /dev/sdb}}}"},
		"no install":       {patch: "{spec: {install: null}}", want: "spec.install: Forbidden"},
		"wipe":             {patch: "{spec: {install: {wipe: true}}}"},
		"hostname":         {patch: "{spec: {hostname: {source: Automatic}}}", want: "spec.hostname.source: Forbidden: the machine's Node cannot be renamed"},
		"contract":         {patch: "{spec: {configContract: v1.14}}", want: "spec.configContract: Forbidden: the machine's config contract is pinned to v1.13"},
		"contract unset":   {patch: "{spec: {configContract: null}}"},
		"unknown contract": {patch: "{spec: {configContract: v1.99}}", want: "not known to this release"},
		"labels":           {patch: "{metadata: {labels: {a: b}}}"},
	}

	for _, owner := range []metav1.OwnerReference{machine, pool} {
		for _, rendered := range []bool{true, false} {
			for name, test := range tests {
				t.Run(fmt.Sprintf("%s, rendered %t: %s", owner.Kind, rendered, name), func(t *testing.T) {
					g := NewWithT(t)

					config := object("TalosConfig", "running", spec)
					config.SetOwnerReferences([]metav1.OwnerReference{owner})
					create(t, config)

					if rendered {
						status := mergePatch("{status: {dataSecretName: running, configContract: v1.13}}")
						g.Expect(admin.Status().Patch(t.Context(), config.DeepCopy(), status)).To(Succeed())
					}

					err := admin.Patch(t.Context(), config, mergePatch(test.patch), client.DryRunAll)

					want := ""
					if running := rendered && owner.Kind == "Machine"; running || test.want == "not known to this release" {
						want = test.want
					}

					expectVerdict(g, err, want)
				})
			}
		}
	}
}

// updater returns a function that reads the stored object as a T, changes it, and updates it.
func updater[T any](t *testing.T, stored client.Object) func(change func(*T)) error {
	return func(change func(*T)) error {
		// Retry, because the manager updates the status concurrently.
		return retry.RetryOnConflict(retry.DefaultRetry, func() error {
			typed := new(T)
			current := any(typed).(client.Object)
			NewWithT(t).Expect(admin.Get(t.Context(), client.ObjectKeyFromObject(stored), current)).To(Succeed())
			change(typed)

			return admin.Update(t.Context(), current)
		})
	}
}

// An object stored before a rule existed can still be labeled, have its status updated, be partly fixed, and be deleted.
func TestValidationErrorsInAStoredObjectDoNotBlockUpdates(t *testing.T) {
	g := NewWithT(t)

	stored := object("TalosConfigPatch", "stored", `{layer: Cluster, clusterName: a, documents: [
		{kind: HostnameConfig, hostnameConfig: {hostname: worker..1}},
		{kind: SysctlConfig, sysctlConfig: {params: {a.b: "1"}}},
		{kind: KubeNodeConfig, kubeNodeConfig: {labels: {"my label": x}}}]}`)
	stored.SetFinalizers([]string{"example.com/keep"})
	createWithoutWebhook(t, "talosconfigpatches", stored)

	update := updater[bootstrapv1.TalosConfigPatch](t, stored)

	// The first and last documents are invalid. Updates that leave them alone or remove one are accepted.
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Labels = map[string]string{"a": "b"} })).To(Succeed(), "metadata")

	status := mergePatch("{status: {observedGeneration: 1}}")
	g.Expect(admin.Status().Patch(t.Context(), stored.DeepCopy(), status)).To(Succeed(), "status")

	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Spec.Priority = new(int32(5)) })).To(Succeed(), "another field")
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Spec.Documents[1].SysctlConfig.Params["a.b"] = "2" })).To(Succeed(), "another document")
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Spec.Documents = p.Spec.Documents[1:] })).To(Succeed(), "a fault less, the other one elsewhere")

	// An edit of the invalid label is rejected, and so is a new error.
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Spec.Documents[1].KubeNodeConfig.Labels["my label"] = "y" })).
		To(MatchError(ContainSubstring("spec.documents[1].kubeNodeConfig.labels[my label]")), "the document at fault")
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) { p.Spec.Documents[0].SysctlConfig.Params["a\nb"] = "1" })).
		To(MatchError(ContainSubstring("spec.documents[0].sysctlConfig.params")), "a new fault beside the old")

	// During the deletion, any update is accepted, so that the finalizer can be removed.
	g.Expect(admin.Delete(t.Context(), stored)).To(Succeed())
	g.Expect(update(func(p *bootstrapv1.TalosConfigPatch) {
		g.Expect(p.DeletionTimestamp.IsZero()).To(BeFalse())
		p.Spec.Documents[1].KubeNodeConfig.Labels["my label"] = "z"
		controllerutil.RemoveFinalizer(p, "example.com/keep")
	})).To(Succeed(), "the finalizer of an object that is deleted, whatever else")
	g.Expect(apierrors.IsNotFound(admin.Get(t.Context(), client.ObjectKeyFromObject(stored), stored))).To(BeTrue())
}

// The webhook identifies an entry of spec.registries by its host, so it still tolerates a stored invalid entry after
// the entry moves in the list.
func TestExistingRegistryErrorIsToleratedWhenTheEntryChangesIndex(t *testing.T) {
	g := NewWithT(t)

	stored := object("TalosClusterConfig", "stored", `{clusterName: a, registries: [{host: ghcr.io, authSecretRef: {name: Old_Name}}]}`)
	createWithoutWebhook(t, "talosclusterconfigs", stored)

	update := updater[bootstrapv1.TalosClusterConfig](t, stored)

	g.Expect(update(func(c *bootstrapv1.TalosClusterConfig) {
		c.Spec.Registries = append([]bootstrapv1.Registry{{Host: "docker.io"}}, c.Spec.Registries...)
	})).To(Succeed(), "another registry before it")
	g.Expect(update(func(c *bootstrapv1.TalosClusterConfig) {
		c.Spec.Registries[1].AuthSecretRef = &corev1.LocalObjectReference{Name: "New_Name"}
	})).To(MatchError(ContainSubstring("spec.registries[ghcr.io].authSecretRef.name")), "the name at fault")
	g.Expect(update(func(c *bootstrapv1.TalosClusterConfig) {
		c.Spec.Registries[1].AuthSecretRef = &corev1.LocalObjectReference{Name: "new-name"}
	})).To(Succeed(), "the fixed name")
}

// Changing a TalosStorage's volume causes a warning that existing volumes can only grow. Changing its node tags does not.
func TestTalosStorageVolumeChangeWarnsThatExistingVolumesCanOnlyGrow(t *testing.T) {
	g := NewWithT(t)

	storage := object("TalosStorage", "changed", "{clusterName: a, preset: longhorn-v1, volume: {type: Partition, diskSelector: '!system_disk'}}")
	create(t, storage)

	const want = "an existing volume can only grow"

	g.Expect(admin.Patch(t.Context(), storage, mergePatch("{spec: {nodeTags: [a]}}"))).To(Succeed())
	g.Expect(warnings()).NotTo(ContainSubstring(want))

	g.Expect(admin.Patch(t.Context(), storage, mergePatch("{spec: {volume: {minSize: 10GiB}}}"))).To(Succeed())
	g.Expect(warnings()).To(ContainSubstring(want))
}

func TestAddressClaimsOfATalosConfigAreImmutable(t *testing.T) {
	t.Parallel()

	const claims = "addressClaims: [{name: lan, poolRef: {apiGroup: ipam.cluster.x-k8s.io, kind: InClusterIPPool, name: %s}}]"

	g := NewWithT(t)
	config := object("TalosConfig", "with-claims", fmt.Sprintf(claims, "a"))
	create(t, config)

	for _, spec := range []string{fmt.Sprintf(claims, "b"), "addressClaims: null"} {
		g.Expect(admin.Patch(t.Context(), config, mergePatch("spec: {"+spec+"}"))).To(MatchError(ContainSubstring("replace the Machine")))
	}

	g.Expect(admin.Patch(t.Context(), config, mergePatch("spec: {platform: Cloud}"))).To(Succeed())
}
