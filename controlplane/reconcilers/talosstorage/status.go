// SPDX-License-Identifier: Apache-2.0

package talosstorage

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const maxBlockingVolumes = 50

// check accumulates one informational condition over all clusters. A problem takes precedence over an unknown result.
type check struct {
	evaluated         bool
	problems, unknown prose.Findings
	unknownReason     string
}

// record adds the result for an object. An empty problem means that it passed.
func (c *check) record(object, problem string) {
	c.evaluated = true

	if problem != "" {
		c.problems.Add(object, problem)
	}
}

func (c *check) recordUnknown(cluster, reason, message string) {
	c.unknownReason = reason
	c.unknown.Add("Cluster "+cluster, message)
}

func (c *check) condition(conditionType, failedReason string) metav1.Condition {
	condition := metav1.Condition{Type: conditionType, Status: metav1.ConditionUnknown}

	switch {
	case !c.problems.Empty():
		condition.Status = metav1.ConditionFalse
		condition.Reason = failedReason
		condition.Message = c.problems.String()
	case !c.unknown.Empty():
		condition.Reason = c.unknownReason
		condition.Message = c.unknown.String()
	case !c.evaluated:
		condition.Reason = bootstrapv1.StorageNodesNotObservedReason
		condition.Message = "No governed Machine has a Node yet"
	default:
		condition.Status = metav1.ConditionTrue
		condition.Reason = bootstrapv1.StorageCheckPassedReason
	}

	return condition
}

// survey evaluates the workload clusters of one TalosStorage.
type survey struct {
	object                              *bootstrapv1.TalosStorage
	settings, extensions, disks, safety check
	blocking                            []bootstrapv1.BlockingVolume
}

func setStatus(object *bootstrapv1.TalosStorage, clusters []cluster) {
	s := survey{object: object}

	for _, c := range clusters {
		if c.schematicProblem != "" {
			s.extensions.record("Cluster "+c.name, c.schematicProblem)
		}

		if c.state != nil {
			s.checkPreparation(c)
			s.checkVolumes(c)
		}
	}

	object.Status.ObservedGeneration = object.Generation
	object.Status.BlockingVolumes = s.blocking[:min(len(s.blocking), maxBlockingVolumes)]

	conditions.Set(object, ready(object.Namespace, &object.Spec, clusters))
	conditions.Set(object, s.settings.condition(bootstrapv1.StorageSystemConsistentCondition, bootstrapv1.StorageSettingsMismatchReason))
	conditions.Set(object, s.extensions.condition(bootstrapv1.ExtensionsPresentCondition, bootstrapv1.StorageMissingExtensionsReason))
	conditions.Set(object, s.disks.condition(bootstrapv1.DisksReadyCondition, bootstrapv1.StorageDisksNotReadyReason))
	conditions.Set(object, s.safety.condition(bootstrapv1.StorageSafeCondition, bootstrapv1.StorageVolumesBlockingReason))
}

func (s *survey) checkPreparation(c cluster) {
	if c.nodesErr != nil {
		s.extensions.recordUnknown(c.name, bootstrapv1.StorageNodesNotObservedReason, "Cannot read the Nodes: "+c.nodesErr.Error())
	}

	if reason, message := c.state.Unavailable(); reason != "" {
		s.settings.recordUnknown(c.name, string(reason), message)
		s.disks.recordUnknown(c.name, string(reason), message)
	} else {
		s.settings.record("Cluster "+c.name, prose.InOrder(c.state.SettingsProblems(s.object)))
	}

	for _, m := range c.machines {
		if m.node == nil || !m.DeletionTimestamp.IsZero() {
			continue
		}

		s.extensions.record("Node "+m.node.Name, storage.ExtensionsProblem(m.node))

		if c.state.Installed() {
			s.disks.record("Node "+m.node.Name, s.diskProblem(c, m))
		}
	}
}

// diskProblem returns the first problem with a node's Longhorn disks, or "". It advises adding a disk to Longhorn only
// once its volume is mounted, because Longhorn would otherwise fill the system disk.
func (s *survey) diskProblem(c cluster, m machine) string {
	spec := &s.object.Spec

	problem := c.state.DiskProblem(spec, m.node)
	if volumes, _ := m.volumeProblem(spec); volumes != "" || !m.converged {
		return cmp.Or(volumes, problem)
	}

	return cmp.Or(c.state.UnaddedDisks(spec, m.node.Name), problem, c.state.AdditionalDiskProblem(spec, m.node.Name))
}

// checkVolumes records the volumes that would block a reboot of each Machine, or its deletion if that has begun.
func (s *survey) checkVolumes(c cluster) {
	const maxNamespace, maxName, maxDetail = 63, 253, 2048 // the limits of the fields; a longer value would fail every write of the status

	if reason, message := c.state.Unavailable(); reason != "" && reason != storage.ReasonNotInstalled {
		s.safety.recordUnknown(c.name, string(reason), message)

		return
	}

	s.safety.evaluated = true
	listed := map[string]bool{}

	for _, m := range c.machines {
		evaluate := c.state.Reboot
		node := m.Status.NodeRef.Name
		if !m.DeletionTimestamp.IsZero() {
			evaluate = c.state.Delete
			node = nodelookup.Of(m.Machine, nil, nil).Find(c.state.Nodes())
		}

		verdict := evaluate(storage.Request{Node: node, Policy: storage.PolicyOf(s.object)}.WithAnnotations(m.Annotations))
		if verdict.Result == storage.ResultUnknown {
			reason := storage.ReasonDataIncomplete
			if verdict.Has(storage.ReasonManagerDown) {
				reason = storage.ReasonManagerDown
			}

			s.safety.recordUnknown(c.name, string(reason), verdict.Message())

			continue
		}

		// Under reboot strategy Evict, replicas that can be moved are no obstacle.
		if verdict.MayStart() && m.DeletionTimestamp.IsZero() {
			continue
		}

		for _, v := range verdict.Blocking() {
			if listed[v.Name] {
				continue
			}

			listed[v.Name] = true
			s.safety.record("Node "+verdict.Node, v.String())
			s.blocking = append(s.blocking, bootstrapv1.BlockingVolume{
				Volume: v.Name, ClusterName: c.name, Node: verdict.Node, Reason: string(v.Reason),
				Namespace: prose.ShortenTo(v.Namespace, maxNamespace), PVC: prose.ShortenTo(v.PVC, maxName), Detail: prose.ShortenTo(v.Detail, maxDetail),
			})
		}
	}
}

// ready returns the Ready condition, which is false until each governed Machine runs the spec with its volumes ready.
func ready(namespace string, spec *bootstrapv1.TalosStorageSpec, clusters []cluster) metav1.Condition {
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
		condition.Reason = bootstrapv1.TalosStorageClusterNotFoundReason
		condition.Message = "No Cluster matches spec.clusterName or spec.clusterSelector yet"
	case governed == 0:
		condition.Reason = bootstrapv1.TalosStorageNoMachinesSelectedReason
		condition.Message = "No Machine matches spec.machineSelector yet, or a TalosStorage that sorts earlier by name governs them"
	case !failed.Empty():
		condition.Status = metav1.ConditionFalse
		condition.Reason = bootstrapv1.TalosStorageVolumeFailedReason
		condition.Message = failed.String() + ". Correct the volume, or check the node's disks"
	case len(waiting) > 0:
		condition.Status = metav1.ConditionFalse
		condition.Reason = bootstrapv1.TalosStorageMachinesNotConvergedReason
		condition.Message = fmt.Sprintf("Waiting for Machines to run a config with this generation: %s. For Machines that have already joined, see %s",
			prose.Names(waiting), prose.PlanOf(namespace, xslices.Map(clusters, func(c cluster) string { return c.name })...))
	case !pending.Empty():
		condition.Status = metav1.ConditionFalse
		condition.Reason = bootstrapv1.TalosStorageMachinesNotConvergedReason
		condition.Message = pending.String()
	}

	return condition
}

// volumeProblem describes spec's volumes that are not ready on the node, or returns "". failed means one has failed.
func (m machine) volumeProblem(spec *bootstrapv1.TalosStorageSpec) (problem string, failed bool) {
	// A config change whose volume fails is reverted, so only the Machine's recorded failure shows it.
	if !m.converged {
		state, _ := nodeops.StateOf(m.Machine) // The plan reports an unreadable state.
		if state.Failure.Check == health.CheckVolumes {
			return state.Failure.Message, true
		}

		return "", false
	}

	var unready volumes.Statuses

	_ = json.Unmarshal([]byte(m.Annotations[bootstrapv1.UnreadyVolumesAnnotation]), &unready) // It is absent if all are ready.

	ofSpec := slices.DeleteFunc(unready, func(status volumes.Status) bool {
		return !slices.ContainsFunc(storage.Disks(spec), func(disk storage.Disk) bool { return disk.VolumeID == status.ID })
	})

	return ofSpec.Problem(), ofSpec.Failed()
}
