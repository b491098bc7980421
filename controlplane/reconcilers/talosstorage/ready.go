// SPDX-License-Identifier: Apache-2.0

package talosstorage

import (
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func ready(spec *bootstrapv1.TalosStorageSpec, clusters []cluster) metav1.Condition {
	var (
		governed        int
		waiting         []string
		failed, pending prose.Findings
	)

	for _, c := range clusters {
		for _, m := range c.machines {
			governed++

			switch problem, hasFailed := m.volumeProblem(spec); {
			case !m.DeletionTimestamp.IsZero():
			case hasFailed:
				failed.Add("Machine "+m.Name, problem)
			case problem != "":
				pending.Add("Machine "+m.Name, problem)
			case !m.converged:
				waiting = append(waiting, m.Name)
			}
		}
	}

	condition := metav1.Condition{Type: bootstrapv1.TalosStorageReadyCondition, Status: metav1.ConditionTrue, Reason: bootstrapv1.TalosStorageReadyReason}

	switch {
	case len(clusters) == 0:
		condition.Reason, condition.Message = bootstrapv1.TalosStorageClusterNotFoundReason, "No Cluster matches spec.clusterName or spec.clusterSelector yet"
	case governed == 0:
		condition.Reason = bootstrapv1.TalosStorageNoMachinesSelectedReason
		condition.Message = "No Machine matches spec.machineSelector yet, or a TalosStorage that sorts earlier by name governs them"
	case !failed.Empty():
		condition.Status, condition.Reason = metav1.ConditionFalse, bootstrapv1.TalosStorageVolumeFailedReason
		condition.Message = failed.String() + ". Correct the volume, or check the node's disks"
	case len(waiting) > 0:
		condition.Status, condition.Reason = metav1.ConditionFalse, bootstrapv1.TalosStorageMachinesNotConvergedReason
		condition.Message = fmt.Sprintf("Waiting for Machines to run a config with this generation: %s. For Machines that have already joined, see clusterctl ichor plan", prose.Names(waiting))
	case !pending.Empty():
		condition.Status, condition.Reason, condition.Message = metav1.ConditionFalse, bootstrapv1.TalosStorageMachinesNotConvergedReason, pending.String()
	}

	return condition
}

// volumeProblem returns what node operations have read about this generation's volumes on the node, and whether one has failed.
func (m machine) volumeProblem(spec *bootstrapv1.TalosStorageSpec) (problem string, failed bool) {
	// A change whose volume fails is undone, so only the Machine's failure tells of it.
	if !m.converged {
		state, _ := nodeops.StateOf(m.Machine) // The plan reports an unreadable state.
		if state.Failure.Check == health.CheckVolumes {
			return state.Failure.Message, true
		}

		return "", false
	}

	var unready volumes.Statuses

	_ = json.Unmarshal([]byte(m.Annotations[bootstrapv1.UnreadyVolumesAnnotation]), &unready) // It is absent if all are ready.

	own := slices.DeleteFunc(unready, func(status volumes.Status) bool {
		return !slices.ContainsFunc(storage.Disks(spec), func(disk storage.Disk) bool { return disk.VolumeID == status.ID })
	})

	return own.Problem(), own.Failed()
}
