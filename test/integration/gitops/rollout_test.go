// SPDX-License-Identifier: Apache-2.0

package gitops_test

import (
	"cmp"
	"fmt"
	"strings"

	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

var otherGroups = map[string]string{
	"TalosControlPlane": "controlplane.ichor.maesh.dev/v1alpha1", "Cluster": "cluster.x-k8s.io/v1beta2", "MachineDeployment": "cluster.x-k8s.io/v1beta2",
	"TalosHost": "infrastructure.ichor.maesh.dev/v1alpha1",
}

func apiVersionOf(kind string) string { return cmp.Or(otherGroups[kind], group+"/v1alpha1") }

// Without Ichor's checks, Flux would report success for all of these.
var (
	rolling = verdicts{progressing, status.CurrentStatus, "InProgress"}
	stopped = verdicts{degraded, status.CurrentStatus, "Failed"}

	// handedOver lets Argo CD start the next wave, whose TalosControlPlane reports the rollout.
	handedOver = verdicts{healthy, status.CurrentStatus, "InProgress"}
)

func rolledOut(reason string) string {
	if reason == "RolledOut" {
		return condition("RolledOut", "True", reason, "")
	}

	return condition("RolledOut", "False", reason, "why")
}

func stale(text string) string {
	return strings.ReplaceAll(text, "observedGeneration: 2", "observedGeneration: 1")
}

func settingRollouts() map[string]state {
	ready := condition("Ready", "True", "Ready", "")
	applyFailed := condition("Ready", "False", "ApplyFailed", "why")
	harmful := verdicts{healthy, status.InProgressStatus, "Failed"}

	states := map[string]state{
		"a harmful patch":          {kind: "TalosConfigPatch", status: statusOf(applyFailed, rolledOut("RolloutStopped")), want: harmful},
		"a patch taken back later": {kind: "TalosConfigPatch", status: statusOf(applyFailed, rolledOut("RolledOut")), want: harmful},
		"a corrected patch":        {kind: "TalosConfigPatch", status: statusOf(applyFailed, stale(rolledOut("RolloutStopped"))), want: waits},
	}

	for _, kind := range []string{"TalosClusterConfig", "TalosConfigPatch", "TalosStorage"} {
		for name, each := range map[string]state{
			"validated only": {status: statusOf(ready), want: handedOver},
			"just edited":    {status: statusOf(ready, stale(rolledOut("RolledOut"))), want: rolling},
			"pending":        {status: statusOf(ready, rolledOut("RolloutPending")), want: rolling},
			"in progress":    {status: statusOf(ready, rolledOut("RolloutInProgress")), want: handedOver},
			"stopped":        {status: statusOf(ready, rolledOut("RolloutStopped")), want: verdicts{healthy, status.CurrentStatus, "Failed"}},
			"invalid":        {status: statusOf(condition("Ready", "False", "NotReady", "why"), rolledOut("RolloutInProgress")), want: fault},
		} {
			each.kind = kind
			states[kind+" "+name] = each
		}
	}

	return states
}

func clusterRollouts() map[string]state {
	controlPlane := func(plan, condition string, want verdicts) state {
		return state{kind: "TalosControlPlane", status: fmt.Sprintf("status: {observedGeneration: 2, plan: {reason: %s}, conditions: [%s]}", plan, condition), want: want}
	}
	workers := func(replicas int, counters string, want verdicts) state {
		const text = "spec: {replicas: %d, template: {spec: {version: v1.36.1}}}\nstatus: {observedGeneration: 2, %s}"

		return state{kind: "MachineDeployment", status: fmt.Sprintf(text, replicas, counters), want: want}
	}
	cluster := func(spec string, want verdicts, holding ...string) state {
		for i := range holding {
			holding[i] = condition(holding[i], "True", holding[i], "")
		}

		return state{kind: "Cluster", status: "spec: {" + spec + "}\n" + statusOf(holding...), want: want}
	}

	const (
		two        = "replicas: 2, upToDateReplicas: 2, readyReplicas: 2"
		class      = "topology: {version: v1.36.1}, controlPlaneRef: {kind: TalosControlPlane}"
		otherClass = "topology: {version: v1.36.1}, controlPlaneRef: {kind: KubeadmControlPlane}"
	)

	topology := func(rollout string, want verdicts) state {
		all := statusOf(condition("Available", "True", "Available", ""), condition("TopologyReconciled", "True", "ReconcileSucceeded", ""), rollout)

		return state{kind: "Cluster", status: "spec: {" + class + "}\n" + all, want: want}
	}
	heldElsewhere := cluster(class+", paused: true", stopped, "Available")
	heldElsewhere.metadata = "annotations: {" + controlplanev1.HeldElsewhereAnnotation + ": why}"

	return map[string]state{
		"a spare host that is off": {
			kind: "TalosHost", status: statusOf(condition("Ready", "False", "Unreachable", "")), want: verdicts{healthy, status.InProgressStatus, "Current"},
		},

		"a new control plane":      {kind: "TalosControlPlane", want: notSeen},
		"a control plane at rest":  controlPlane("UpToDate", rolledOut("RolledOut"), fine),
		"an edited control plane":  controlPlane("UpToDate", stale(rolledOut("RolledOut")), rolling),
		"a running rollout":        controlPlane("OperationRunning", rolledOut("RolloutInProgress"), rolling),
		"a stopped rollout":        controlPlane("OperationFailed", rolledOut("RolloutStopped"), stopped),
		"a cluster held elsewhere": controlPlane("HeldElsewhere", rolledOut("RolledOut"), stopped),
		"a paused control plane":   controlPlane("Paused", rolledOut("RolledOut"), verdicts{suspended, status.CurrentStatus, "Failed"}),

		"new workers":                 {kind: "MachineDeployment", status: "spec: {replicas: 2}", want: notSeen},
		"workers at rest":             workers(2, two+", versions: [{version: v1.36.1}]", fine),
		"no workers":                  workers(0, "", fine),
		"workers that scale up":       workers(3, two, rolling),
		"workers that scale down":     workers(1, two, rolling),
		"a worker without a Node":     workers(2, "replicas: 2, upToDateReplicas: 2, readyReplicas: 1", rolling),
		"an outdated worker":          workers(2, "replicas: 2, upToDateReplicas: 1, readyReplicas: 2", rolling),
		"workers with stale counters": workers(2, two+", versions: [{version: v1.35.0}]", rolling),

		"a Cluster without a class": cluster("", fine, "ControlPlaneAvailable"),
		"a topology at rest":        topology(rolledOut("RolledOut"), fine),
		"a new topology":            cluster(class, rolling, "TopologyReconciled"),
		"a topology that upgrades":  cluster(class, rolling, "Available"),
		"a topology that scales":    cluster(class, rolling, "Available", "TopologyReconciled", "RolledOut", "ScalingUp"),

		"a topology of another provider":       cluster(otherClass, fine, "Available", "TopologyReconciled"),
		"a topology without Ichor's report":    cluster(class, rolling, "Available", "TopologyReconciled"),
		"a topology with pending nodes":        topology(rolledOut("RolloutInProgress"), rolling),
		"a topology with a failed change":      topology(rolledOut("RolloutStopped"), stopped),
		"an edited topology":                   topology(stale(rolledOut("RolledOut")), rolling),
		"a corrected topology":                 topology(stale(rolledOut("RolloutStopped")), rolling),
		"a topology's control plane is paused": topology(rolledOut("Paused"), verdicts{suspended, status.CurrentStatus, "Failed"}),
		"a paused topology":                    cluster(class+", paused: true", verdicts{suspended, status.CurrentStatus, "Failed"}, "Available"),
		"a topology held elsewhere":            heldElsewhere,
	}
}
