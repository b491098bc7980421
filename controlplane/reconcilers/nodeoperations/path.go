// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/version"
)

func (s *scope) readPath(ctx context.Context, machines []clusterv1.Machine) (upgradepath.Path, error) {
	if !s.tcp.Spec.NodeOperations.UpgradePath.Enabled() {
		return upgradepath.Path{}, nil
	}

	config, err := talos.ClusterConfig(ctx, s.Client, s.cluster)
	if err != nil {
		return upgradepath.Path{}, err
	}

	return upgradepath.Of(s.tcp, config, machines), nil
}

// basis identifies all that an assessment takes from the connection. The revision lacks the Talos hop, which no config depends on.
func (c *connection) basis() string { return c.revision + c.path.TalosHop() }

// controlPlaneVersion returns the Kubernetes version that the control plane is to have now.
func (s *scope) controlPlaneVersion() string {
	return s.path.ControlPlaneSpec(&s.tcp.Spec, "").Version
}

// controlPlaneSpec returns the spec that a control-plane Machine is to follow now.
func (o *operation) controlPlaneSpec() *controlplanev1.TalosControlPlaneSpec {
	return o.path.ControlPlaneSpec(&o.tcp.Spec, o.machine.Spec.Version)
}

// ownKubernetesVersion returns the Machine's version, or the one that a worker is to get on its way there. It reads the node instead of the
// Machine's status, which a move drops.
func (o *operation) ownKubernetesVersion() string {
	specified := upgradepath.KubernetesOf(o.tcp, o.machine)
	if o.path.OldestAPIServer() == "" || util.IsControlPlaneMachine(o.machine) {
		return specified
	}

	// The assessment reports a version or a config that cannot be parsed.
	running, _ := version.ParseTalos(o.Node.Version)
	active, _ := configchange.Parse(o.Node.Active)

	return o.path.KubeletFor(upgradepath.Versions{Talos: running, Kubernetes: active.KubeletVersion()}, specified)
}

// recordHop marks a Kubernetes hop as begun, in the same write as the record of its operation. Nothing else on the Machine shows that
// until the last component is upgraded.
func (o *operation) recordHop(annotations map[string]string, next nodeops.State) {
	onPath := o.tcp.Spec.NodeOperations.UpgradePath.Enabled() && util.IsControlPlaneMachine(o.machine)
	_, recorded := annotations[controlplanev1.KubernetesHopAnnotation]

	switch {
	case onPath && next.Record.Work.Component != "":
		annotations[controlplanev1.KubernetesHopAnnotation] = o.controlPlaneSpec().Version
	case recorded && !next.Running() && o.Assessment.InSync && !o.updatesInPlace():
		delete(annotations, controlplanev1.KubernetesHopAnnotation)
	}
}
