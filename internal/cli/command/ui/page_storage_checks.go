// SPDX-License-Identifier: Apache-2.0

package ui

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// fillFromMachines takes the page's nodes from the Machines, for a cluster without Longhorn.
func (v *storageView) fillFromMachines(r *request, state *longhorn.State) {
	var nodes []longhorn.NodeOverview

	for _, machine := range r.MachinesOf(r.cluster) {
		if name := machine.Status.NodeRef.Name; name != "" && matches(v.Search, name) {
			nodes = append(nodes, longhorn.NodeOverview{Name: name, Ready: conditions.IsTrue(machine, clusterv1.MachineNodeReadyCondition)})
		}
	}

	nodes, v.NodePager = paginate(r, "nodes", nodes, storageColumns)
	v.Nodes = v.evaluate(r, state, nodes)
}

// markUnchecked marks the verdicts whose checks are off. With a TalosStorage, storageSafety Off keeps Longhorn's
// verdict on deletions, because that is still enforced.
func (n *storageNode) markUnchecked(spec *controlplanev1.NodeOperationsSpec, hasTalosStorage bool) {
	if spec.StorageSafety == controlplanev1.StorageSafetyOff {
		n.Reboot = verdictView{statusUnchecked, "storageSafety is Off"}

		if !hasTalosStorage {
			n.Delete = verdictView{}
		}

		n.Delete.add(statusUnchecked, n.Reboot.Message)

		return
	}

	for _, check := range checks.All(spec.StorageChecks).OfDeletions() {
		if check.Mode == controlplanev1.StorageCheckIgnore {
			message := "storageChecks." + check.Field + " is Ignore"
			n.Reboot.add(statusUnchecked, message)
			n.Delete.add(statusUnchecked, message)
		}
	}
}

// addChecks adds the verdicts of the other storage systems to Longhorn's.
func (v *storageView) addChecks(reading fleet.Reading[[]fleet.Checks]) {
	for i := range v.Nodes {
		node := &v.Nodes[i]

		if len(reading.Notices) > 0 {
			node.Reboot.add(statusUnknown, reading.Notices[0].Message)
			node.Delete.add(statusUnknown, reading.Notices[0].Message)
		} else {
			node.Reboot.addCheck(reading.Value[i].Reboot)
			node.Delete.addCheck(reading.Value[i].Delete)
		}
	}
}

func (v *verdictView) addCheck(check fleet.Check) {
	if !check.Enforced.OK() {
		v.add(verdictStatus(check.Enforced), check.Enforced.Message())
	}

	switch check.Advisory.Result {
	case storage.ResultOK:
	case storage.ResultUnknown:
		v.add(statusUnknown, check.Advisory.Message())
	case storage.ResultBlocked:
		v.add(status{toneBad, "Unprotected"}, "If storageChecks were enforced: "+check.Advisory.Message())
	}
}

// add appends an objection's message, and takes its status unless the verdict is already Blocked or Unknown.
func (v *verdictView) add(objection status, message string) {
	if v.Status != statusBlocked && v.Status != statusUnknown {
		v.Status = objection
	}

	v.Message = prose.JoinNonEmpty(". ", v.Message, message)
}
