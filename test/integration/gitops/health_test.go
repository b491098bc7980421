// SPDX-License-Identifier: Apache-2.0

package gitops_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/healthchecks"
)

// verdicts holds how Argo CD, kstatus and Flux assess an object's health.
type verdicts struct {
	// Argo is the health that Argo CD shows with Ichor's health checks.
	Argo string

	// KStatus is what kstatus computes, which Flux shows without Ichor's health check expressions.
	KStatus status.Status

	// Flux is Flux's result with the expressions, or empty if the kind has none.
	Flux string
}

const (
	healthy, progressing, degraded, suspended = "Healthy", "Progressing", "Degraded", "Suspended"

	unevaluated = healthchecks.Unevaluated

	group = "bootstrap.ichor.maesh.dev"
)

func condition(conditionType, status, reason, message string) string {
	return fmt.Sprintf("{type: %s, status: %q, reason: %s, message: %q, observedGeneration: 2, lastTransitionTime: \"2026-05-04T03:02:01Z\"}", conditionType, status, reason, message)
}

// statusOf returns a status observed at generation 2, the object's current one.
func statusOf(conditions ...string) string {
	return "status: {observedGeneration: 2, conditions: [" + strings.Join(conditions, ", ") + "]}"
}

// config returns a TalosConfig status with the Ready condition and the three conditions that it summarizes.
func config(ready, secret, bundle, rendered string) string {
	conditions := []string{condition("Ready", ready, map[string]string{"True": "Ready", "False": "NotReady"}[ready], "* the message")}

	for conditionType, reason := range map[string]string{"DataSecretAvailable": secret, "SecretsBundleAvailable": bundle, "ConfigRendered": rendered} {
		if reason == "" {
			continue
		}

		state := "False"
		if slices.Contains([]string{"Available", "Rendered", "Adopted", "NotNeeded"}, reason) {
			state = "True"
		}

		conditions = append(conditions, condition(conditionType, state, reason, ""))
	}

	return statusOf(conditions...)
}

var (
	notSeen  = verdicts{progressing, status.CurrentStatus, unevaluated}
	outdated = verdicts{progressing, status.InProgressStatus, "InProgress"}
	waits    = verdicts{progressing, status.InProgressStatus, "InProgress"}
	fault    = verdicts{degraded, status.InProgressStatus, "Failed"}
	fine     = verdicts{healthy, status.CurrentStatus, "Current"}
)

type state struct {
	kind, metadata, status string
	want                   verdicts
}

// talosConfigs returns the test cases for TalosConfig: each status with the health that the GitOps tools must report for it.
func talosConfigs() map[string]state {
	states := map[string]state{
		"not reconciled yet":             {want: notSeen},
		"changed since":                  {status: strings.Replace(config("True", "Available", "Available", "Rendered"), "observedGeneration: 2", "observedGeneration: 1", 1), want: outdated},
		"paused before anybody saw it":   {status: "status: {conditions: [" + condition("Paused", "True", "Paused", "Cluster is paused") + "]}", want: verdicts{suspended, status.CurrentStatus, "InProgress"}},
		"paused by annotation":           {metadata: `annotations: {cluster.x-k8s.io/paused: ""}`, status: config("True", "Available", "Available", "Rendered"), want: verdicts{suspended, status.CurrentStatus, "Current"}},
		"paused with its cluster":        {status: strings.Replace(config("True", "Available", "Available", "Rendered"), "conditions: [", "conditions: ["+condition("Paused", "True", "Paused", "Cluster is paused")+", ", 1), want: verdicts{suspended, status.CurrentStatus, "Current"}},
		"ready is unknown":               {status: statusOf(condition("Ready", "Unknown", "ReadyUnknown", "")), want: waits},
		"rendered":                       {status: config("True", "Available", "Available", "Rendered"), want: fine},
		"adopted":                        {status: config("True", "Available", "", "Adopted"), want: fine},
		"joined, its Secret is gone":     {status: config("True", "NotNeeded", "Available", "Rendered"), want: fine},
		"its Machine is being deleted":   {status: config("False", "NotAvailable", "", "WaitingForInputs"), want: waits},
		"the API server refuses":         {status: config("False", "NotAvailable", "Available", "Rendered"), want: fault},
		"another's Secret is in the way": {status: config("False", "ForeignSecret", "", ""), want: fault},
	}

	// The checks run in other programs, so they must be held to the table of reasons.
	ofClass := map[reasons.Class]verdicts{reasons.Wait: waits, reasons.NeedsUser: fault}

	for _, reason := range []string{
		"WaitingForOwner", "WaitingForCluster", "WaitingForClusterInfrastructureReady", "WaitingForControlPlaneEndpoint", "WaitingForHost", "WaitingForAddress",
		"ForeignSecret", "NameReserved",
	} {
		states[reason] = state{status: config("False", reason, "", "WaitingForInputs"), want: ofClass[reasons.Of(reason).Class]}
	}

	for _, reason := range []string{"Missing", "Invalid", "Mismatch"} {
		states["bundle "+reason] = state{status: config("False", "NotAvailable", reason, "WaitingForInputs"), want: ofClass[reasons.Of(reason).Class]}
	}

	for _, reason := range []string{"ConfigContractUnknown", "AmbiguousTalosClusterConfig", "InvalidReference", "RenderFailed", "ValidationFailed"} {
		states[reason] = state{status: config("False", "NotAvailable", "Available", reason), want: ofClass[reasons.Of(reason).Class]}
	}

	for name, each := range states {
		each.kind = "TalosConfig"
		states[name] = each
	}

	return states
}

// others returns the test cases for the Ready condition of the other kinds.
func others() map[string]state {
	states := map[string]state{}

	for _, kind := range []string{"TalosClusterConfig", "TalosConfigPatch"} {
		states[kind+" that is not reconciled yet"] = state{kind: kind, want: notSeen}
		states[kind+" that has changed"] = state{kind: kind, status: strings.Replace(statusOf(rolledOut("RolledOut"), condition("Ready", "True", "Ready", "")), "observedGeneration: 2", "observedGeneration: 1", 1), want: outdated}
		states[kind+" that is good"] = state{kind: kind, status: statusOf(rolledOut("RolledOut"), condition("Ready", "True", "Ready", "")), want: fine}
		states[kind+" that is not"] = state{kind: kind, status: statusOf(condition("Ready", "False", "NotReady", "why")), want: fault}
		states[kind+" of which it is not known"] = state{kind: kind, status: statusOf(condition("Ready", "Unknown", "ReadyUnknown", "")), want: waits}
		states[kind+" that is paused"] = state{kind: kind, metadata: `annotations: {cluster.x-k8s.io/paused: "true"}`, status: statusOf(rolledOut("RolledOut"), condition("Ready", "True", "Ready", "")), want: verdicts{suspended, status.CurrentStatus, "Current"}}
	}

	states["TalosStorage"] = state{kind: "TalosStorage", want: verdicts{healthy, status.CurrentStatus, unevaluated}}
	states["TalosStorage that is prepared"] = state{kind: "TalosStorage", status: statusOf(rolledOut("RolledOut"), condition("Ready", "True", "Ready", "")), want: verdicts{healthy, status.CurrentStatus, "Current"}}
	states["TalosStorage before its Machines"] = state{kind: "TalosStorage", status: statusOf(rolledOut("RolledOut"), condition("Ready", "True", "NoMachinesSelected", "")), want: verdicts{healthy, status.CurrentStatus, "Current"}}
	states["TalosStorage whose volume has failed"] = state{kind: "TalosStorage", status: statusOf(condition("Ready", "False", "VolumeFailed", "")), want: fault}
	states["TalosStorage that is rolling out"] = state{kind: "TalosStorage", status: statusOf(condition("Ready", "False", "MachinesNotConverged", "")), want: verdicts{healthy, status.InProgressStatus, "InProgress"}}
	states["TalosStorage that is not"] = state{kind: "TalosStorage", status: statusOf(condition("Ready", "False", "NotReady", "")), want: fault}
	states["TalosStorage that has changed"] = state{kind: "TalosStorage", status: strings.Replace(statusOf(rolledOut("RolledOut"), condition("Ready", "True", "Ready", "")), "observedGeneration: 2", "observedGeneration: 1", 1), want: outdated}
	states["TalosStorage that is paused"] = state{kind: "TalosStorage", metadata: `annotations: {cluster.x-k8s.io/paused: ""}`, want: verdicts{suspended, status.CurrentStatus, unevaluated}}
	states["TalosConfigTemplate"] = state{kind: "TalosConfigTemplate", want: verdicts{healthy, status.CurrentStatus, ""}}

	return states
}

func (s state) object(t *testing.T) *unstructured.Unstructured {
	t.Helper()

	text := fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: x, namespace: default, generation: 2, %s}\n%s\n", apiVersionOf(s.kind), s.kind, s.metadata, s.status)

	// Decode the object as a client would, keeping integers as integers.
	object := &unstructured.Unstructured{}
	check.NoError(t, yaml.Unmarshal([]byte(text), object))

	return object
}

// Each case is an Ichor object in some state, with the verdicts that three GitOps tools must reach on it: Argo CD with
// the shipped Lua checks, Flux with the shipped expressions, and plain kstatus. Argo CD distinguishes healthy,
// progressing, degraded and suspended, and Flux waiting and failed. kstatus alone never reports failure.
func TestArgoCDFluxAndKstatusReportTheExpectedHealthForEachState(t *testing.T) {
	expressions := healthchecks.FluxExpressions(t)
	for kind, expression := range expressions {
		check.EqualIn(t, kind, apiVersionOf(kind), expression.APIVersion)
	}

	for _, states := range []map[string]state{talosConfigs(), others(), settingRollouts(), clusterRollouts()} {
		for name, each := range states {
			t.Run(name, func(t *testing.T) {
				object := each.object(t)

				computed, err := status.Compute(object)
				check.NoError(t, err)

				got := verdicts{Argo: healthchecks.ArgoHealth(t, object), KStatus: computed.Status}
				if expression, ok := expressions[each.kind]; ok {
					got.Flux = expression.Status(t, object)
				}

				check.Equal(t, each.want, got)
			})
		}
	}
}

// Each kind's health check is in Argo CD's ConfigMap, under the key that Argo CD expects.
func TestEveryKindHasAHealthCheck(t *testing.T) {
	bases, err := filepath.Glob(filepath.Join("..", "..", "..", "config", "bootstrap", "crd", "bases", "*.yaml"))
	if err != nil || len(bases) == 0 {
		t.Fatal(len(bases), err)
	}

	var want []string

	for _, base := range bases {
		data, err := os.ReadFile(base)
		check.NoError(t, err)

		var crd struct {
			Spec struct{ Names struct{ Kind string } }
		}
		check.NoError(t, yaml.Unmarshal(data, &crd))

		want = append(want, fmt.Sprintf("resource.customizations.health.%s_%s=%s/%s/health.lua", group, crd.Spec.Names.Kind, group, crd.Spec.Names.Kind))
	}

	data, err := os.ReadFile(filepath.Join(healthchecks.ArgoDirectory, "kustomization.yaml"))
	check.NoError(t, err)

	var kustomization struct {
		ConfigMapGenerator []struct {
			Name  string
			Files []string
		}
	}
	check.NoError(t, yaml.Unmarshal(data, &kustomization))

	for kind, apiVersion := range otherGroups {
		want = append(want, fmt.Sprintf("resource.customizations.health.%s_%s=%[1]s/%[2]s/health.lua", filepath.Dir(apiVersion), kind))
	}

	slices.Sort(want)

	if len(kustomization.ConfigMapGenerator) != 1 || kustomization.ConfigMapGenerator[0].Name != "argocd-cm" {
		t.Fatalf("one ConfigMap argocd-cm is to be generated, not %v", kustomization.ConfigMapGenerator)
	}

	check.Equal(t, want, kustomization.ConfigMapGenerator[0].Files)
}
