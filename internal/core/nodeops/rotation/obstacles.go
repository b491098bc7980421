// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"slices"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// rotationObstacle returns why the rotation could never finish, with the remedy.
func rotationObstacle(c *schedule.Input, r *Rotation) string {
	if len(r.Uncovered) > 0 {
		return "it cannot reach the nodes of " + prose.Names(r.Uncovered) + ", which node operations do not cover; delete them, or replace them with MachineDeployments"
	}

	if r.SelfHosted {
		return "Ichor runs in this cluster, and would lose the Kubernetes API like every other pod; move the Cluster to another management cluster first"
	}

	if r.OnDelete {
		return "spec.rollout.strategy.type is OnDelete, so no control-plane node is changed in place; choose another type until it has finished"
	}

	var obstacles []string

	for i := range c.Machines {
		if obstacle := inPlaceObstacle(&c.Machines[i].Settings); obstacle != "" {
			obstacles = append(obstacles, "it must change the config of Machine "+c.Machines[i].Name+", but "+obstacle)
		}
	}

	if len(obstacles) > 0 {
		return slices.Min(obstacles)
	}

	if !r.progress().Running() {
		for _, subject := range r.Subjects {
			if obstacle := r.subjectObstacle(c, subject); obstacle != "" {
				return obstacle
			}
		}
	}

	return r.BundleObstacle
}

// inPlaceObstacle returns why the settings keep Ichor from changing a node's config, or "". Locks and pauses do not
// count, because they only delay that.
func inPlaceObstacle(settings *nodeops.Settings) string {
	switch hold := settings.Prohibition; {
	case settings.Replace:
		return "pool " + settings.Pool + " has strategy Replace; remove that setting until the rotation has finished"
	case hold.Reason == controlplanev1.PlanOnlyReason, hold.Reason == controlplanev1.NodeOperationsDisabledReason:
		return hold.Message
	case settings.ReportConfig:
		return "configChanges is Report in spec.nodeOperations of the TalosControlPlane; set it to Apply"
	default:
		return ""
	}
}

// needDocuments are the subjects of which only the config documents of Talos 1.14 can accept a second value.
var needDocuments = []secrets.Subject{secrets.ServiceAccountKey, secrets.EncryptionKey, secrets.Endpoint}

// ownEndpoint are the kinds of infrastructure clusters whose provider creates the endpoint.
var ownEndpoint = []string{"AWSCluster", "AzureCluster", "GCPCluster", "HetznerCluster", "KubevirtCluster", "OpenStackCluster"}

// subjectObstacle returns why the replacement of one subject must not start, with the remedy, or "".
func (r *Rotation) subjectObstacle(c *schedule.Input, subject secrets.Subject) string {
	for _, obstacle := range []struct {
		subjects []secrets.Subject

		// culprits completes the text. There is no obstacle if it is empty.
		text, culprits string
	}{
		{[]secrets.Subject{secrets.Endpoint}, "revert the edit, because the endpoint belongs to the ", only(slices.Contains(ownEndpoint, r.Infrastructure), r.Infrastructure)},
		{needDocuments, "Talos before 1.14 cannot accept a second " + subject.String() + "; first upgrade ", namesOf(c, before114)},
		{needDocuments, "withdraw the request, because Ichor cannot replace the keys and issuers in ", only(r.KeyDocuments, "spec.keyDocumentsSecretRef")},
		{
			[]secrets.Subject{secrets.DiscoverySecret},
			"nodes with different secrets would lose their tunnels; turn KubeSpan off meanwhile on ",
			namesOf(c, func(m *nodeops.Machine) bool { return m.Assessment.KubeSpan }),
		},
		{
			[]secrets.Subject{secrets.EtcdCA},
			"withdraw the request, because Talos cannot reboot in the container of ",
			namesOf(c, func(m *nodeops.Machine) bool { return m.ControlPlane && m.Assessment.InContainer }),
		},
		{
			[]secrets.Subject{secrets.EtcdCA},
			"each reboot of a control plane this small stops the Kubernetes API; withdraw the request, or ",
			wayToReboot(c),
		},
		{
			[]secrets.Subject{secrets.TalosCA, secrets.JoinToken},
			"Ichor would be locked out; first adopt, reset or delete the retained TalosHosts ",
			prose.Names(r.Retained),
		},
	} {
		if obstacle.culprits != "" && slices.Contains(obstacle.subjects, subject) {
			return obstacle.text + obstacle.culprits
		}
	}

	return ""
}

func only(condition bool, text string) string {
	if !condition {
		return ""
	}

	return text
}

// wayToReboot returns what the user must do before the control-plane nodes can reboot, or "".
func wayToReboot(c *schedule.Input) string {
	switch lists.Count(c.Machines, func(m nodeops.Machine) bool { return m.ControlPlane }) {
	case 1:
		return only(!ptr.Deref(c.Spec.AllowDowntime, false), "set spec.nodeOperations.allowDowntime")
	case 2: // allowDowntime does not permit a reboot that costs etcd its quorum
		return "add a third control-plane Machine"
	default:
		return ""
	}
}

func before114(m *nodeops.Machine) bool {
	talos, err := version.ParseTalos(m.Assessment.Current.Version)

	return err == nil && !talos.Contract().AtLeast(14)
}

func namesOf(c *schedule.Input, selects func(*nodeops.Machine) bool) string {
	var names []string

	for i := range c.Machines {
		if selects(&c.Machines[i]) {
			names = append(names, c.Machines[i].Name)
		}
	}

	return prose.Names(names)
}
