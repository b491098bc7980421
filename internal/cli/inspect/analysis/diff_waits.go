// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// rebootWaits returns a note for each setting that would block or delay a machine's reboot.
func rebootWaits(subject *inventory.Subject) []string {
	if subject.ControlPlane == nil {
		return nil
	}

	// Assume that node operations are enabled. The controller sets that annotation, so manifests lack it.
	tcp := *subject.ControlPlane
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
	settings := nodeops.SettingsFor(&tcp, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: subject.Machine.Labels}})

	var notes []string

	if settings.Prohibition.Blocks() {
		notes = append(notes, "the reboot is blocked: "+settings.Prohibition.Message)
	}

	if subject.Machine.ControlPlane && ptr.Deref(tcp.Spec.Replicas, 1) == 1 && !ptr.Deref(tcp.Spec.NodeOperations.AllowDowntime, false) {
		notes = append(notes, "the reboot is blocked: it stops the only etcd member; add nodes, or set spec.nodeOperations.allowDowntime to accept the outage")
	}

	if len(settings.Windows) > 0 {
		notes = append(notes, "the reboot waits for a maintenance window")
	}

	return notes
}
