// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"cmp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// machines returns the YAML of a control plane's machine template, with the fields in more added.
func machines(more string) string {
	return "machineTemplate: {spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: SimMachineTemplate, name: t}" + more + "}}"
}

// controlPlane returns the YAML of a TalosControlPlane spec, with the fields in more added.
func controlPlane(more string) string {
	return "{version: v1.36.1, " + machines("") + more + "}"
}

// operations returns the YAML of a TalosControlPlane spec, with the fields in more as its nodeOperations.
func operations(more string) string { return controlPlane(", nodeOperations: {" + more + "}") }

// Each case creates a control plane or its template. The API server must accept the cases that have no expected error.
//
// contract: invalid versions, names, labels and taints are rejected, in templates too.
func TestInvalidControlPlanesAreRejectedOnCreate(t *testing.T) {
	const template = "TalosControlPlaneTemplate"

	gate := func(object, expression string) string {
		return operations("gates: [{name: g, object: " + object + ", expression: '" + expression + "', message: m}]")
	}
	window := func(cron, more string) string {
		return operations("windows: [{name: night, cron: '" + cron + "', durationMinutes: 60" + more + "}]")
	}
	reference := func(group, kind string) string {
		return "{version: v1.36.1, machineTemplate: {spec: {infrastructureRef: {apiGroup: " + group + ", kind: " + kind + ", name: t}}}}"
	}

	tests := map[string]struct {
		// kind defaults to TalosControlPlane.
		kind, spec, want string
	}{
		"minimal spec": {spec: controlPlane("")},
		"Kubernetes that no Talos runs": {spec: "{version: v1.99.0, " + machines("") + "}", want: "spec.version: Invalid value: kubernetes version " +
			"v1.99.0: not supported by any Talos version that the machines may run: Talos v1.12 to v1.15 run Kubernetes 1."},
		"Kubernetes that is too old":               {spec: "{version: v1.20.0, " + machines("") + "}", want: "spec.version: Invalid value: kubernetes version v1.20.0: not supported by any Talos"},
		"Kubernetes of another distribution":       {spec: "{version: v1.36.1+k3s1, " + machines("") + "}", want: "spec.version: Invalid value: kubernetes version \"v1.36.1+k3s1\": must not have build metadata"},
		"Kubernetes too old for the contract":      {spec: "{version: v1.30.0, talosConfigSpec: {configContract: v1.14}, " + machines("") + "}", want: "and no older Talos reads config contract v1.14"},
		"a machine for a template":                 {spec: reference("infrastructure.cluster.x-k8s.io", "SimMachine"), want: "spec.machineTemplate.spec.infrastructureRef.kind: Invalid value: must be a machine template kind ending in Template, such as Metal3MachineTemplate"},
		"a bootstrap config for a template":        {spec: reference("bootstrap.ichor.maesh.dev", "TalosConfigTemplate"), want: "spec.machineTemplate.spec.infrastructureRef.apiGroup: Invalid value: must be the group of an infrastructure provider"},
		"invalid label":                            {spec: strings.Replace(controlPlane(""), "machineTemplate: {", "machineTemplate: {metadata: {labels: {'a b': c}}, ", 1), want: "spec.machineTemplate.metadata.labels"},
		"taint of Cluster API":                     {spec: "{version: v1.36.1, " + machines(", taints: [{key: node.cluster.x-k8s.io/uninitialized, effect: NoSchedule, propagation: Always}]") + "}", want: "spec.machineTemplate.spec.taints[0].key: Invalid value: is managed by Cluster API"},
		"taint of Kubernetes":                      {spec: "{version: v1.36.1, " + machines(", taints: [{key: node.kubernetes.io/not-ready, effect: NoSchedule, propagation: Always}]") + "}", want: "spec.machineTemplate.spec.taints[0].key: Invalid value: is managed by Kubernetes"},
		"taint that is no longer used":             {spec: "{version: v1.36.1, " + machines(", taints: [{key: node-role.kubernetes.io/master, effect: NoSchedule, propagation: Always}]") + "}", want: "spec.machineTemplate.spec.taints[0].key: Invalid value: is no longer used"},
		"taint":                                    {spec: "{version: v1.36.1, " + machines(", taints: [{key: example.com/a, effect: NoSchedule, propagation: Always}]") + "}"},
		"unknown contract":                         {spec: controlPlane(", talosConfigSpec: {configContract: v1.99}"), want: "spec.talosConfigSpec.configContract: Invalid value: config contract \"v1.99\": not known to this release"},
		"disk expression":                          {spec: controlPlane(", talosConfigSpec: {install: {diskSelector: 'disk.sise > 1u'}}"), want: "spec.talosConfigSpec.install.diskSelector: Invalid value: invalid disk selector"},
		"invalid patch name":                       {spec: controlPlane(", talosConfigSpec: {patchRefs: [{name: My_Patch}]}"), want: "spec.talosConfigSpec.patchRefs[My_Patch].name"},
		"a window":                                 {spec: window("0 2 * * 6", ", timeZone: Europe/Berlin")},
		"a window at the 25th hour":                {spec: window("0 25 * * 6", ""), want: "spec.nodeOperations.windows[night].cron: Invalid value: end of range (25) above maximum (23): 25: must be minute, hour"},
		"a window with an invalid schedule":        {spec: window("at two in the morning", ""), want: "spec.nodeOperations.windows[night].cron: Invalid value: "},
		"a window with a time zone in it":          {spec: window("TZ=UTC 2 * * 6", ""), want: "spec.nodeOperations.windows[night].cron: Invalid value: must be five fields and no time zone: set timeZone"},
		"a window in an unknown time zone":         {spec: window("0 2 * * 6", ", timeZone: Mars/Olympus"), want: "spec.nodeOperations.windows[night].timeZone: Invalid value: must be a name of the time zone database"},
		"a window in the manager's time zone":      {spec: window("0 2 * * 6", ", timeZone: Local"), want: "spec.nodeOperations.windows[night].timeZone"},
		"a gate":                                   {spec: gate("{apiVersion: apps/v1, kind: Deployment, namespace: a, name: b}", "object.status.readyReplicas == 3")},
		"a gate with an invalid expression":        {spec: gate("{apiVersion: v1, kind: ConfigMap, namespace: a, name: b}", "object.data.done =="), want: "spec.nodeOperations.gates[g].expression: Invalid value: not a valid boolean expression over the object"},
		"a gate over an undeclared variable":       {spec: gate("{apiVersion: v1, kind: ConfigMap, namespace: a, name: b}", "self.data.done == \"yes\""), want: "undeclared reference to 'self'"},
		"a gate that is a number":                  {spec: gate("{apiVersion: v1, kind: ConfigMap, namespace: a, name: b}", "1 + 1"), want: "spec.nodeOperations.gates[g].expression"},
		"a gate with an invalid version":           {spec: gate("{apiVersion: a/b/c, kind: ConfigMap, namespace: a, name: b}", "true"), want: "spec.nodeOperations.gates[g].object.apiVersion: Invalid value: must be a version"},
		"a gate with an invalid name":              {spec: gate("{apiVersion: v1, kind: ConfigMap, namespace: a, name: My_Map}", "true"), want: "spec.nodeOperations.gates[g].object.name: Invalid value: not a valid ConfigMap name"},
		"a hook with an invalid name":              {spec: operations("hooks: {beforeDrain: {namespace: a, name: My_Job}}"), want: "spec.nodeOperations.hooks.beforeDrain.name: Invalid value: not a valid CronJob name"},
		"hooks without a CronJob":                  {spec: operations("hooks: {timeoutSeconds: 60}"), want: "set beforeDrain, afterReboot or both"},
		"an operator that does not exist":          {spec: operations("pools: [{name: gpu, machineSelector: {matchExpressions: [{key: a, operator: Is}]}}]"), want: "spec.nodeOperations.pools[gpu].machineSelector.matchExpressions[0].operator"},
		"a pool with an invalid window":            {spec: operations("pools: [{name: gpu, machineSelector: {}, windows: [{name: night, cron: '0 25 * * 6', durationMinutes: 60}]}]"), want: "spec.nodeOperations.pools[gpu].windows[night].cron"},
		"a pool's drain skips all pods":            {spec: operations("pools: [{name: gpu, machineSelector: {}, drain: {skipSelectors: [{}]}}]"), want: "spec.nodeOperations.pools[gpu].drain.skipSelectors[0]"},
		"names":                                    {spec: controlPlane(", machineNaming: {template: '{{ .cluster.name }}-cp-{{ .random }}'}")},
		"invalid name template":                    {spec: controlPlane(", machineNaming: {template: '{{ .cluster.name }}-{{ .random }}-{{ if }}'}"), want: "spec.machineNaming.template: Invalid value: "},
		"name template with an unknown variable":   {spec: controlPlane(", machineNaming: {template: '{{ .machine.name }}-{{ .random }}'}"), want: "spec.machineNaming.template: Invalid value: "},
		"name template that yields invalid names":  {spec: controlPlane(", machineNaming: {template: 'My_{{ .random }}'}"), want: "spec.machineNaming.template: Invalid value: "},
		"drain skips all pods":                     {spec: operations("drain: {skipSelectors: [{}]}"), want: "spec.nodeOperations.drain.skipSelectors[0]: Invalid value: selects every pod"},
		"drain skips some pods":                    {spec: operations("drain: {skipSelectors: [{matchLabels: {app: a}}]}")},
		"invalid Secret name":                      {spec: operations("etcdSnapshot: {mode: BeforeUpgrade, s3: {endpoint: 'https://s3.example.com', bucket: bkt, credentialsSecretRef: {name: My_Secret}}}"), want: "spec.nodeOperations.etcdSnapshot.s3.credentialsSecretRef.name: Invalid value: not a valid Secret name"},
		"a template":                               {kind: template, spec: "{template: {spec: {talosConfigSpec: {hostname: {source: MachineName}}}}}"},
		"a template with an invalid label":         {kind: template, spec: "{template: {metadata: {labels: {'a b': c}}}}", want: "spec.template.metadata.labels"},
		"a template with an invalid machine label": {kind: template, spec: "{template: {spec: {machineTemplate: {metadata: {labels: {'a b': c}}}}}}", want: "spec.template.spec.machineTemplate.metadata.labels"},
		"a template with an unknown contract":      {kind: template, spec: "{template: {spec: {talosConfigSpec: {configContract: v1.99}}}}", want: "spec.template.spec.talosConfigSpec.configContract"},
		"a template with an invalid window":        {kind: template, spec: "{template: {spec: {nodeOperations: {windows: [{name: night, cron: '0 2 * * 9', durationMinutes: 1}]}}}}", want: "spec.template.spec.nodeOperations.windows[night].cron"},
		"a template that yields invalid names":     {kind: template, spec: "{template: {spec: {machineNaming: {template: 'My_{{ .random }}'}}}}", want: "spec.template.spec.machineNaming.template: Invalid value: "},
		"a template with a reserved taint":         {kind: template, spec: "{template: {spec: {machineTemplate: {spec: {taints: [{key: node.kubernetes.io/x, effect: NoSchedule, propagation: Always}]}}}}}", want: "spec.template.spec.machineTemplate.spec.taints[0].key"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			submitted := object(cmp.Or(test.kind, "TalosControlPlane"), "rule", test.spec)
			expectVerdict(NewWithT(t), admin.Create(t.Context(), submitted, client.DryRunAll, client.FieldValidation("Strict")), test.want)
		})
	}
}

func TestControlPlaneSettingsThatMayHaveNoEffectCauseWarnings(t *testing.T) {
	for want, spec := range map[string]string{
		"require the Cluster API feature gate MachineTaintPropagation": "{version: v1.36.1, " + machines(", taints: [{key: example.com/a, effect: NoSchedule, propagation: Always}]") + "}",
		"spec.talosConfigSpec.platform: is Cloud":                      controlPlane(", talosConfigSpec: {platform: Cloud, install: {disk: /dev/sda}}"),
		"spec.nodeOperations.etcdSnapshot.mode: is Off":                controlPlane(", nodeOperations: {etcdSnapshot: {mode: \"Off\", directory: /backup}}"),
	} {
		t.Run(want, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(admin.Create(t.Context(), object("TalosControlPlane", "suspicious", spec), client.DryRunAll)).To(Succeed())
			g.Expect(warnings()).To(ContainSubstring(want))
		})
	}
}

// The webhook compares a new Kubernetes version with those that the machines run, and rejects a skipped or older minor.
// Each case changes spec.version of a control plane with the given status. mark is the annotation that records the etcd
// bootstrap, which survives a move while the status does not. want is empty if the change is accepted.
//
// contract: the version goes up one minor at a time.
func TestKubernetesVersionCannotSkipOrDowngradeARunningMinor(t *testing.T) {
	const (
		served = "initialization: {controlPlaneInitialized: true}, "
		both   = "{" + served + "versions: [{version: v1.34.2, replicas: 1}, {version: v1.35.3, replicas: 2}]}"
		single = "{" + served + "versions: [{version: v1.35.3, replicas: 3}]}"
		never  = "{replicas: 1, versions: [{version: v1.35.3, replicas: 1}]}"
	)

	tests := map[string]struct{ from, status, mark, to, want string }{
		"the next minor":   {from: "v1.35.3", status: single, to: "v1.36.1"},
		"a newer patch":    {from: "v1.35.3", status: single, to: "v1.35.4"},
		"a minor left out": {from: "v1.34.2", status: "{versions: [{version: v1.34.2, replicas: 3}]}", to: "v1.36.1", want: "spec.version: Forbidden: machines run Kubernetes v1.34.2, and upgrades cannot skip a minor version: set a v1.35 version first"},
		"an older minor":   {from: "v1.35.3", status: single, to: "v1.34.2", want: "spec.version: Forbidden: all machines run Kubernetes v1.35.3 or newer, and minor downgrades are not supported"},
		"the next minor before the previous upgrade is done": {from: "v1.35.3", status: both, to: "v1.36.1", want: "machines run Kubernetes v1.34.2"},
		"revert before the last machine is upgraded":         {from: "v1.35.3", status: both, to: "v1.34.2"},
		"revert below the oldest machine":                    {from: "v1.35.3", status: both, to: "v1.33.1", want: "all machines run Kubernetes v1.34.2 or newer"},
		"revert a version that never came up":                {from: "v1.35.3", status: never, to: "v1.34.2"},
		"revert when etcd was never bootstrapped":            {from: "v1.35.3", status: never, mark: `{"machine":"cp-1"}`, to: "v1.34.2"},
		"revert with an unreadable record":                   {from: "v1.35.3", status: never, mark: "{}", to: "v1.34.2", want: "all machines run Kubernetes v1.35.3 or newer"},
		"revert before any machine is upgraded":              {from: "v1.36.1", status: single, to: "v1.35.3"},
		"any version before there are machines":              {from: "v1.36.1", to: "v1.33.0"},
		"an older minor after a move":                        {from: "v1.36.1", mark: `{"machine":"cp-1","done":true}`, to: "v1.35.3", want: "all machines run Kubernetes v1.36.1 or newer"},
		"the next minor after a move":                        {from: "v1.35.3", mark: `{"machine":"cp-1","done":true}`, to: "v1.36.1"},
		"skip a minor before any machine has reported":       {from: "v1.34.2", status: "{replicas: 1}", to: "v1.36.1", want: "machines run Kubernetes v1.34.2"},
		"version that no Talos supports":                     {from: "v1.35.3", status: single, to: "v1.99.0", want: "not supported by any Talos"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			expectVerdict(NewWithT(t), changeVersion(t, test.from, test.status, test.mark, test.to), test.want)
		})
	}

	// A downgrade that is allowed still causes a warning.
	for name, test := range map[string]struct{ status, to string }{
		"an older patch": {single, "v1.35.1"}, "an older minor that machines still run": {both, "v1.34.3"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(changeVersion(t, "v1.35.3", test.status, "", test.to)).To(Succeed())
			g.Expect(warnings()).To(ContainSubstring("spec.version: machines already run or are upgrading to Kubernetes v1.35.3: this is a downgrade to " + test.to))
		})
	}
}

func changeVersion(t *testing.T, from, status, mark, to string) error {
	t.Helper()

	g := NewWithT(t)

	changed := object("TalosControlPlane", "", strings.Replace(controlPlane(""), "v1.36.1", from, 1))
	changed.SetGenerateName("versions-")
	// Pause the control plane, so that the reconciler does not update its status.
	annotations := map[string]string{"cluster.x-k8s.io/paused": ""}

	if mark != "" {
		annotations[controlplanev1.BootstrapAnnotation] = mark
	}

	changed.SetAnnotations(annotations)
	create(t, changed)

	if status != "" {
		g.Expect(admin.Status().Patch(t.Context(), changed.DeepCopy(), mergePatch("{status: "+status+"}"))).To(Succeed())
	}

	return admin.Patch(t.Context(), changed, mergePatch("{spec: {version: "+to+"}}"), client.DryRunAll)
}

// Even if the control plane is invalid, its finalizers can be removed and its deletion timeouts shortened.
func TestControlPlaneBeingDeletedAcceptsUpdatesEvenIfInvalid(t *testing.T) {
	g := NewWithT(t)

	stored := object("TalosControlPlane", "deleted", controlPlane(""))
	stored.SetFinalizers([]string{"example.com/keep"})
	stored.SetAnnotations(map[string]string{"cluster.x-k8s.io/paused": ""})
	create(t, stored)
	g.Expect(admin.Delete(t.Context(), stored)).To(Succeed())

	merge := func(patch string) error { return admin.Patch(t.Context(), stored.DeepCopy(), mergePatch(patch)) }

	g.Expect(merge(`{"spec":{"version":"v1.99.0","machineTemplate":{"spec":{"deletion":{"nodeDrainTimeoutSeconds":60}}}}}`)).To(Succeed())
	g.Expect(merge(`{"metadata":{"finalizers":null}}`)).To(Succeed())

	g.Eventually(func() bool {
		return apierrors.IsNotFound(admin.Get(t.Context(), client.ObjectKeyFromObject(stored), stored.DeepCopy()))
	}).Should(BeTrue())
}
