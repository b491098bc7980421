// SPDX-License-Identifier: Apache-2.0

package model

import lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"

// labelImage is the label that distinguishes the pods and PodDisruptionBudgets of a node's old and new instance
// managers after a Longhorn upgrade.
const labelImage = "longhorn.io/instance-manager-image"

// OldInstanceManagerName returns the name of the instance manager that UpgradeLonghorn leaves on a node.
func OldInstanceManagerName(node string) string {
	return InstanceManagerName(node+"/old", lh.DataEngineV1)
}

func isOld(im *lh.InstanceManager) bool { return im.Name == OldInstanceManagerName(im.Spec.NodeID) }

// manager returns the name of the instance manager that runs the process.
func (p process) manager() string {
	if p.old {
		return OldInstanceManagerName(p.node)
	}

	return InstanceManagerName(p.node, p.engine)
}

// UpgradeLonghorn leaves the running processes in instance managers of the previous release. Each has its own pod and
// budget until its last process ends. Source: controller/node_controller.go, syncInstanceManagers.
func (s *State) UpgradeLonghorn() {
	const image = "longhornio/longhorn-instance-manager:v1.12.0"

	for name, p := range s.Reality.processes {
		p.old = true
		s.Reality.processes[name] = p

		if s.InstanceManagers[p.manager()] != nil {
			continue
		}

		s.InstanceManagers[p.manager()] = s.newInstanceManager(p.manager(), p.node, image, p.engine)
		s.Pods[p.manager()] = s.newPod(p.manager(), p.node, image, instanceManagerLabels(p.node, image, p.engine))
	}
}

// retired reports whether an instance manager of the previous release has no process left.
func (s *State) retired(im *lh.InstanceManager) bool {
	for _, p := range s.Reality.processes {
		if p.manager() == im.Name {
			return false
		}
	}

	return isOld(im)
}

// crash ends the processes of one instance manager.
func (s *State) crash(im *lh.InstanceManager) {
	for name, p := range s.Reality.processes {
		if p.manager() == im.Name {
			s.Reality.Kill(name)
		}
	}
}

// WebhookServed reports whether any longhorn-manager runs. The managers serve the webhook (webhook/server/server.go).
// Before the first node registers, the simulator serves it so that tests can change settings.
func (s *State) WebhookServed() bool {
	for name := range s.Nodes {
		if runs, _ := s.Reality.sinceThen(name); runs && s.managerUp(name) {
			return true
		}
	}

	return len(s.Nodes) == 0
}
