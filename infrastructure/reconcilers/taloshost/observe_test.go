// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A Node's drain counts as skipped if its TalosHostMachine was deleted before the Machine, or with it in a foreground
// deletion, unless the user excluded the drain. That holds whether Cluster API then starts a drain, as 1.13 does, or
// not, as 1.14. hostMachineAfter is the time between the two deletions.
func TestDrainCountsOnlyIfItPrecedesTheDeletionOfTheTalosHostMachine(t *testing.T) {
	deleted := metav1.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

	for name, test := range map[string]struct {
		hostMachineAfter                       time.Duration
		drained, excluded, foreground, skipped bool
	}{
		"ordinary deletion":            {hostMachineAfter: time.Minute, drained: true},
		"drain within a second":        {drained: true},
		"excluded from draining":       {excluded: true},
		"foreground on 1.14":           {foreground: true, skipped: true},
		"foreground on 1.13":           {foreground: true, drained: true, skipped: true},
		"deleted first on 1.14":        {hostMachineAfter: -time.Minute, skipped: true},
		"deleted first on 1.13":        {hostMachineAfter: -time.Minute, drained: true, skipped: true},
		"deleted first, then excluded": {hostMachineAfter: -time.Minute, excluded: true},
	} {
		t.Run(name, func(t *testing.T) {
			machine := &clusterv1.Machine{}
			hostMachine := &infrastructurev1.TalosHostMachine{}
			machine.Status.NodeRef.Name = "node"
			machine.DeletionTimestamp = &deleted
			hostMachine.DeletionTimestamp = new(metav1.NewTime(deleted.Add(test.hostMachineAfter)))

			if test.drained {
				machine.Status.Deletion = &clusterv1.MachineDeletionStatus{NodeDrainStartTime: deleted}
			}

			if test.excluded {
				machine.Annotations = map[string]string{clusterv1.ExcludeNodeDrainingAnnotation: ""}
			}

			if test.foreground {
				machine.Finalizers = []string{metav1.FinalizerDeleteDependents}
			}

			check.EqualIn(t, name, test.skipped, drainSkipped(machine, hostMachine))
		})
	}
}
