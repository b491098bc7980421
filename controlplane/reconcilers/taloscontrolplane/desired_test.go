// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func planeWith(change func(*controlplanev1.TalosControlPlane)) *controlplanev1.TalosControlPlane {
	tcp := &controlplanev1.TalosControlPlane{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cp", UID: "plane"},
		Spec:       controlplanev1.TalosControlPlaneSpec{Version: "v1.36.1"},
	}
	if change != nil {
		change(tcp)
	}

	return tcp
}

// The test also checks that a later template change propagates labels to the existing Machine, but not the Kubernetes version.
//
// contract: a Machine is created with a control plane's labels, owner, hook and readiness gates; the user's gates are added.
func TestNewMachineHasOwnerReferencePreTerminateHookAndReadinessGates(t *testing.T) {
	tcp := planeWith(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold", clusterv1.ClusterNameLabel: "a lie"}
		tcp.Spec.MachineTemplate.Spec.ReadinessGates = []clusterv1.MachineReadinessGate{
			{ConditionType: "example.com/checked"}, {ConditionType: controlplanev1.MachineTalosHealthyCondition},
		}
	})
	record := &controlplane.RemediationRecord{Machine: "cp-old", Timestamp: time.Unix(1, 0).UTC()}

	created := newMachine(tcp, "prod", "cp-1", controlplane.CreateMachine{FailureDomain: "rack-1", Remediation: record})

	if owner := metav1.GetControllerOf(created); owner == nil || owner.UID != "plane" {
		t.Errorf("the control plane does not control it: %v", created.OwnerReferences)
	}

	check.Equal(t, map[string]string{
		controlplanev1.PreTerminateHookAnnotation: "", controlplanev1.RemediationForAnnotation: record.Marshal(),
	}, created.Annotations)

	check.Equal(t, map[string]string{
		"tier": "gold", clusterv1.ClusterNameLabel: "prod", clusterv1.MachineControlPlaneLabel: "", clusterv1.MachineControlPlaneNameLabel: "cp",
	}, created.Labels)

	check.EqualIn(t, "readiness gates", len(readinessGates)+1, len(created.Spec.ReadinessGates))

	// A new version needs a rollout, so it is not propagated to the existing Machine.
	tcp.Spec.Version = "v1.36.2"
	tcp.Spec.MachineTemplate.ObjectMeta.Labels = nil
	later := machineFor(tcp, "prod", created)

	if later.Spec.Version != "v1.36.1" || later.Spec.FailureDomain != "rack-1" {
		t.Errorf("the Machine's version or failure domain changed: %+v", later.Spec)
	}

	check.Equal(t, created.Annotations, later.Annotations)

	if _, ok := later.Labels["tier"]; ok {
		t.Error("a label removed from the template remains on the Machine")
	}

	// A pre-terminate hook that the user removed is restored by a separate action, which the plan reports.
	delete(created.Annotations, controlplanev1.PreTerminateHookAnnotation)

	if _, ok := machineFor(tcp, "prod", created).Annotations[controlplanev1.PreTerminateHookAnnotation]; ok {
		t.Error("the hook is restored without a planned action")
	}
}

// contract: status.versions is sorted semantically, and the kubelet's version takes precedence over the spec's.
func TestStatusVersionsAreSortedAndUseTheKubeletVersionOverTheSpec(t *testing.T) {
	tests := map[string]struct {
		machines []*clusterv1.Machine
		want     []clusterv1.StatusVersion
	}{
		"none": {nil, nil},
		"sorted semantically": {
			[]*clusterv1.Machine{machineAt("v1.36.10", ""), machineAt("v1.36.9", ""), machineAt("v1.36.10", "")},
			[]clusterv1.StatusVersion{{Version: "v1.36.9", Replicas: 1}, {Version: "v1.36.10", Replicas: 2}},
		},
		"kubelet version takes precedence": {
			[]*clusterv1.Machine{machineAt("v1.36.2", "v1.36.1"), machineAt("v1.36.2", "")},
			[]clusterv1.StatusVersion{{Version: "v1.36.1", Replicas: 1}, {Version: "v1.36.2", Replicas: 1}},
		},
		"a prerelease sorts first": {
			[]*clusterv1.Machine{machineAt("v1.36.0", ""), machineAt("v1.36.0-rc.1", "")},
			[]clusterv1.StatusVersion{{Version: "v1.36.0-rc.1", Replicas: 1}, {Version: "v1.36.0", Replicas: 1}},
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, test.want, versionsOf(test.machines))
		})
	}
}

// status.plan.since shows how long the control plane has been in one state, so a new message alone must not reset it.
// The third argument of setPlan is a failure, which is appended to the message up to maxMessage bytes.
func TestPlanTimestampChangesOnlyWithItsActionOrReason(t *testing.T) {
	tcp := planeWith(nil)
	begin := time.Unix(1000, 0).UTC()
	wait := controlplane.Decision{Action: controlplane.Wait{}, Reason: "A", Message: "one"}

	setPlan(tcp, wait, "", begin)

	wait.Message = "two"
	setPlan(tcp, wait, "it failed", begin.Add(time.Minute))

	if got := tcp.Status.Plan; got.Message != "two: it failed" || !got.Since.Time.Equal(begin) || got.Action != "Wait" {
		t.Errorf("%+v", got)
	}

	wait.Reason = "B"
	setPlan(tcp, wait, strings.Repeat("ä", maxMessage), begin.Add(2*time.Minute))

	if got := tcp.Status.Plan; !got.Since.Time.Equal(begin.Add(2*time.Minute)) || len(got.Message) > maxMessage {
		t.Errorf("since %s, %d bytes", got.Since, len(got.Message))
	}
}

// machineAt returns a Machine with a version in its spec. An empty kubelet version means that it has no Node yet.
func machineAt(version, kubelet string) *clusterv1.Machine {
	m := &clusterv1.Machine{Spec: clusterv1.MachineSpec{Version: version}}
	if kubelet != "" {
		m.Status.NodeInfo = &corev1.NodeSystemInfo{KubeletVersion: kubelet}
	}

	return m
}
