// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// Labels of Longhorn's pods.
const (
	LabelComponent           = "longhorn.io/component"
	LabelNode                = "longhorn.io/node"
	LabelInstanceManagerType = "longhorn.io/instance-manager-type"
	LabelDataEngine          = "longhorn.io/data-engine"
	LabelShareManager        = "longhorn.io/share-manager"
	LabelManagedBy           = "longhorn.io/managed-by"

	ComponentInstanceManager = "instance-manager"
	ComponentShareManager    = "share-manager"

	instanceManagerImage = "longhornio/longhorn-instance-manager:v1.12.1"
)

// InstanceManagerName returns the name of a node's instance manager, of its pod and of its disruption budget.
func InstanceManagerName(node string, engine lh.DataEngine) string {
	return "instance-manager-" + digest("instance-manager", node, string(engine))[:32]
}

func (s *State) newInstanceManager(name, node, image string, engine lh.DataEngine) *lh.InstanceManager {
	return &lh.InstanceManager{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: s.Namespace, Labels: instanceManagerLabels(node, image, engine)},
		Spec:       lh.InstanceManagerSpec{NodeID: node, Type: lh.InstanceManagerAllInOne, DataEngine: engine, Image: image},
	}
}

func instanceManagerLabels(node, image string, engine lh.DataEngine) map[string]string {
	return map[string]string{
		LabelComponent: ComponentInstanceManager, LabelNode: node, LabelInstanceManagerType: lh.InstanceManagerAllInOne,
		LabelDataEngine: string(engine), LabelManagedBy: ManagerApp, labelImage: "imi-" + digest(image)[:8],
	}
}

// syncInstanceManagers keeps an instance manager, with its pod, for each node and data engine. Source:
// controller/node_controller.go, syncInstanceManagers; controller/instance_manager_controller.go, syncStatusWithPod and
// handlePod.
func (s *State) syncInstanceManagers() {
	engines := []lh.DataEngine{lh.DataEngineV1}
	if s.on(SettingV2DataEngine) {
		engines = append(engines, lh.DataEngineV2)
	}

	for _, n := range sorted(s.Nodes) {
		for _, engine := range engines {
			if name := InstanceManagerName(n.Name, engine); s.InstanceManagers[name] == nil && s.managerUp(n.Name) {
				s.InstanceManagers[name] = s.newInstanceManager(name, n.Name, instanceManagerImage, engine)
			}
		}
	}

	for _, im := range sorted(s.InstanceManagers) {
		if s.Nodes[im.Spec.NodeID] == nil || s.retired(im) {
			delete(s.InstanceManagers, im.Name)
			delete(s.Pods, im.Name)
			delete(s.Budgets, im.Name)

			continue
		}

		s.syncInstanceManager(im)
	}
}

func (s *State) syncInstanceManager(im *lh.InstanceManager) {
	im.Status.OwnerID = im.Spec.NodeID

	if s.downOrDeleted(im.Spec.NodeID) {
		im.Status.CurrentState = lh.ManagerUnknown

		return
	}

	if !s.Alive(im.Spec.NodeID) {
		return
	}

	pod := s.Pods[im.Name]

	switch {
	case pod != nil && pod.DeletionTimestamp.IsZero() && pod.Status.Phase != corev1.PodFailed:
		im.Status.CurrentState = lh.ManagerRunning
	case pod != nil && pod.Status.Phase == corev1.PodFailed:
		s.crash(im)
		im.Status.CurrentState = lh.ManagerError
		delete(s.Pods, im.Name)
	default:
		// The engines and replicas in an instance manager end with its pod.
		s.crash(im)

		im.Status.CurrentState = lh.ManagerError
		if pod != nil {
			return
		}

		// Do not create an instance-manager pod on a cordoned node. The pod has a nodeName, so it would start despite the
		// cordon, and a drain would never finish.
		if !s.cordoned(im.Spec.NodeID) && s.managerUp(im.Spec.NodeID) {
			s.Pods[im.Name] = s.newPod(im.Name, im.Spec.NodeID, instanceManagerImage, instanceManagerLabels(im.Spec.NodeID, instanceManagerImage, im.Spec.DataEngine))
			im.Status.CurrentState = lh.ManagerStarting
		}
	}
}

func (s *State) newPod(name, node, image string, labels map[string]string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: s.Namespace, Labels: labels},
		Spec: corev1.PodSpec{
			NodeName: node, RestartPolicy: corev1.RestartPolicyNever, ServiceAccountName: ServiceAccount,
			Containers:  []corev1.Container{{Name: cmp.Or(labels[LabelComponent], labels["app"]), Image: image}},
			Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning,
			Conditions: []corev1.PodCondition{
				{Type: corev1.PodReady, Status: corev1.ConditionTrue}, {Type: corev1.ContainersReady, Status: corev1.ConditionTrue},
			},
		},
	}
}

// ServiceAccount is the identity of Longhorn's pods and of Longhorn's own requests.
const ServiceAccount = "longhorn-service-account"

// instanceManagerReady reports whether engines and replicas can start on a node.
func (s *State) instanceManagerReady(node string, engine lh.DataEngine) bool {
	im := s.instanceManager(node, engine)

	return im != nil && im.Status.CurrentState == lh.ManagerRunning
}

// syncInstances starts and stops processes to match their objects, and records where each runs.
func (s *State) syncInstances() {
	for _, r := range sorted(s.Replicas) {
		if s.Volumes[r.Spec.VolumeName] == nil {
			s.deleteReplica(r)

			continue
		}

		setLabels(r)
		s.syncReplicaProcess(r)
	}

	for _, e := range sorted(s.Engines) {
		maps.DeleteFunc(e.Status.ReplicaModeMap, func(name string, _ lh.ReplicaMode) bool { return s.Replicas[name] == nil })

		switch {
		case s.Volumes[e.Spec.VolumeName] == nil:
			s.Reality.Kill(e.Name)
			delete(s.Engines, e.Name)
		case e.Status.CurrentState == lh.InstanceRunning && !s.runs(e.Name) && s.Alive(e.Spec.NodeID):
			e.Status.CurrentState = lh.InstanceError
		}
	}

	for name := range s.Reality.processes {
		if s.Replicas[name] == nil && s.Engines[name] == nil {
			s.Reality.Kill(name)
		}
	}

	for _, im := range s.InstanceManagers {
		s.listInstances(im)
	}
}

func (s *State) syncReplicaProcess(r *lh.Replica) {
	switch {
	case r.Spec.NodeID == "":
		r.Status.CurrentState = lh.InstanceStopped
	case !s.Alive(r.Spec.NodeID):
		if s.downOrDeleted(r.Spec.NodeID) && r.Spec.DesireState == lh.InstanceRunning {
			r.Status.CurrentState = lh.InstanceUnknown
		}

		return
	case r.Spec.DesireState != lh.InstanceRunning, s.hangs(r):
		s.Reality.Kill(r.Name)
		r.Status.CurrentState = lh.InstanceStopped
	case s.awaitsManager(r):
		return
	case !s.diskReady(r.Spec.DiskID):
		s.Reality.Kill(r.Name)
		r.Status.CurrentState = lh.InstanceError
	case s.runs(r.Name):
		r.Status.CurrentState = lh.InstanceRunning
	case r.Status.CurrentState == lh.InstanceRunning:
		r.Status.CurrentState = lh.InstanceError // it was running and was not asked to stop
	case r.Status.CurrentState != lh.InstanceError && s.instanceManagerReady(r.Spec.NodeID, r.Spec.DataEngine):
		s.Reality.processes[r.Name] = process{node: r.Spec.NodeID, engine: r.Spec.DataEngine}
		r.Status.CurrentState = lh.InstanceRunning
	}

	r.Status.OwnerID = r.Spec.NodeID
	r.Status.InstanceManagerName = ""
	if s.runs(r.Name) {
		r.Status.InstanceManagerName = s.Reality.processes[r.Name].manager()
	}
}

// listInstances records in an instance manager's status the engines and replicas that run in it. It changes nothing if
// the instance manager's state is unknown or its node is down.
func (s *State) listInstances(im *lh.InstanceManager) {
	if im.Status.CurrentState == lh.ManagerUnknown || !s.Alive(im.Spec.NodeID) {
		return
	}

	im.Status.InstanceEngines = map[string]lh.InstanceProcess{}
	im.Status.InstanceReplicas = map[string]lh.InstanceProcess{}

	for name, p := range s.Reality.processes {
		if p.manager() != im.Name {
			continue
		}

		running := lh.InstanceProcess{Status: lh.InstanceProcessStatus{State: lh.InstanceRunning}}

		if s.Engines[name] != nil {
			im.Status.InstanceEngines[name] = running
		} else {
			im.Status.InstanceReplicas[name] = running
		}
	}
}
