// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// Labels and annotations with which a Kubernetes Node configures its disks.
const (
	LabelCreateDefaultDisk = "node.longhorn.io/create-default-disk"
	AnnotationDisks        = "node.longhorn.io/default-disks-config"
)

// notReadyGrace is how long a kubelet may report NotReady before Longhorn reacts (longhorn#7302; node_controller.go,
// ignoreKubeletNotReadyTime).
const notReadyGrace = 10 * time.Second

// syncNodes keeps a Longhorn node for each Kubernetes Node that Longhorn runs on. Source:
// controller/node_controller.go, syncNode, and controller/kubernetes_node_controller.go.
func (s *State) syncNodes() {
	for _, kube := range sorted(s.KubeNodes) {
		if s.Nodes[kube.Name] == nil && s.managerUp(kube.Name) {
			s.Nodes[kube.Name] = s.newNode(kube)
		}
	}

	for _, n := range sorted(s.Nodes) {
		kube := s.KubeNodes[n.Name]
		if kube == nil {
			s.setNode(n, lh.ConditionReady, lh.ConditionFalse, lh.ReasonKubernetesNodeGone,
				fmt.Sprintf("Kubernetes node missing: node %s has been removed from the cluster", n.Name))

			// Longhorn's Kubernetes node controller deletes the Longhorn node, subject to the webhook.
			if s.CheckNodeDeletion(n) == nil {
				s.deleteNode(n.Name)
			}

			continue
		}

		s.syncConditions(n, kube)

		if s.managerUp(n.Name) {
			s.syncDefaults(n, kube)
			s.syncDisks(n)
		} else if !isTrue(n.Status.Conditions, lh.ConditionReady) {
			s.markDisksNotReady(n)
		}
	}
}

// deleteNode also deletes the instance managers, which the Longhorn node owns.
func (s *State) deleteNode(name string) {
	delete(s.Nodes, name)

	for key, im := range s.InstanceManagers {
		if im.Spec.NodeID == name {
			delete(s.InstanceManagers, key)
			delete(s.Pods, key)
			delete(s.Budgets, key)
		}
	}
}

func (s *State) newNode(kube *corev1.Node) *lh.Node {
	n := &lh.Node{
		ObjectMeta: metav1.ObjectMeta{Name: kube.Name, Namespace: s.Namespace},
		Spec:       lh.NodeSpec{Name: kube.Name, AllowScheduling: true},
	}

	if !s.on(SettingCreateDefaultDiskLabeled) {
		n.Spec.Disks = s.defaultDisk(kube.Name)
	}

	return n
}

func (s *State) defaultDisk(node string) map[string]lh.DiskSpec {
	at := s.setting(SettingDefaultDataPath)
	uuid, size, there := s.Reality.physical(node, at)

	if !there {
		return nil
	}

	return map[string]lh.DiskSpec{"default-disk-" + strings.ReplaceAll(uuid, "-", "")[:16]: {
		Type: lh.DiskFilesystem, Path: at, AllowScheduling: true, StorageReserved: s.defaultReservation(size),
	}}
}

// defaultReservation returns the bytes to reserve on a default disk, or on an annotated disk whose storageReserved
// is 0. Source: types/types.go, CreateDefaultDisk and CreateDisksFromAnnotation.
func (s *State) defaultReservation(size int64) int64 {
	return size * s.number(SettingReservedPercentage) / 100
}

// syncDefaults gives a Longhorn node without disks those that its Kubernetes Node's label and annotation specify.
func (s *State) syncDefaults(n *lh.Node, kube *corev1.Node) {
	if len(n.Spec.Disks) == 0 && s.on(SettingCreateDefaultDiskLabeled) {
		switch strings.ToLower(kube.Labels[LabelCreateDefaultDisk]) {
		case "true":
			n.Spec.Disks = s.defaultDisk(n.Name)
		case "config":
			n.Spec.Disks = s.annotatedDisks(n.Name, kube.Annotations[AnnotationDisks])
		}
	}
}

// devSize is that of /dev, which has half of a small machine's memory.
const devSize = 2 << 30

// annotatedDisks parses the annotation. If one disk is invalid, Longhorn ignores the whole annotation and only logs
// that. Source: types/types.go, CreateDisksFromAnnotation.
func (s *State) annotatedDisks(node, annotation string) map[string]lh.DiskSpec {
	var listed []struct {
		Name string `json:"name"`
		lh.DiskSpec
	}
	if json.Unmarshal([]byte(annotation), &listed) != nil {
		return nil
	}

	disks := map[string]lh.DiskSpec{}
	paths := map[string]bool{}

	for _, entry := range listed {
		uuid, size, there := s.Reality.physical(node, entry.Path)

		name := entry.Name
		if name == "" {
			name = "default-disk-" + strings.ReplaceAll(uuid, "-", "")[:16]
		}

		if entry.Type == "" {
			entry.Type = lh.DiskFilesystem
		}

		// Longhorn examines the file system that contains the path.
		fileSystem := path.Clean(entry.Path)
		if entry.Type != lh.DiskFilesystem {
			fileSystem = "/dev"
			size = devSize
		}

		_, twice := disks[name]
		if !there || twice || paths[fileSystem] || entry.StorageReserved > size {
			return nil
		}

		entry.StorageReserved = cmp.Or(entry.StorageReserved, s.defaultReservation(size))
		paths[fileSystem] = true
		disks[name] = entry.DiskSpec
	}

	return disks
}

func (s *State) syncConditions(n *lh.Node, kube *corev1.Node) {
	ready := lh.ConditionTrue
	reason := ""
	message := fmt.Sprintf("Node %s is ready", n.Name)

	starting := s.Alive(n.Name) && !s.Reality.machines[n.Name].managerStarted
	if starting || s.Reality.Faults.ManagerDown[n.Name] {
		ready = lh.ConditionFalse
		reason = lh.ReasonManagerPodDown
		message = fmt.Sprintf("Node %s is down: manager pod is not running", n.Name)
	}

	if s.Reality.Faults.ManagerMissing[n.Name] {
		ready = lh.ConditionFalse
		reason = lh.ReasonManagerPodMissing
		message = fmt.Sprintf("Manager pod is missing: node %s has no manager pod running on it", n.Name)
	}

	for _, condition := range kube.Status.Conditions {
		switch condition.Type {
		case corev1.NodeReady:
			if condition.Status == corev1.ConditionTrue || s.notReadyForgiven(n.Name, condition.Status) {
				continue
			}

			ready = lh.ConditionFalse
			reason = lh.ReasonKubernetesNodeNotReady
			message = fmt.Sprintf("Kubernetes node %s not ready: %s", n.Name, condition.Reason)
		case corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeMemoryPressure, corev1.NodeNetworkUnavailable:
			if condition.Status == corev1.ConditionTrue {
				ready = lh.ConditionFalse
				reason = lh.ReasonKubernetesNodePressure
				message = fmt.Sprintf("Kubernetes node %s has pressure: %s", n.Name, condition.Type)
			}
		}
	}

	s.setNode(n, lh.ConditionReady, ready, reason, message)

	if kube.Spec.Unschedulable && s.on(SettingDisableCordonedNodes) {
		s.setNode(n, lh.ConditionSchedulable, lh.ConditionFalse, lh.ReasonKubernetesNodeCordoned, fmt.Sprintf("Node %s is cordoned", n.Name))
	} else {
		s.setNode(n, lh.ConditionSchedulable, lh.ConditionTrue, "", "")
	}
}

// notReadyForgiven reports whether Longhorn still treats a node as ready because its kubelet reported NotReady less
// than notReadyGrace ago. An unresponsive kubelet gets no such grace period.
func (s *State) notReadyForgiven(node string, status corev1.ConditionStatus) bool {
	since := s.Reality.machines[node].notReady
	if status != corev1.ConditionFalse || since.IsZero() {
		return false
	}

	s.wakeAt(since.Add(notReadyGrace))

	return s.Now.Sub(since) < notReadyGrace
}

func (s *State) setNode(n *lh.Node, conditionType string, status lh.ConditionStatus, reason, message string) {
	n.Status.Conditions = lh.SetCondition(n.Status.Conditions,
		lh.Condition{Type: conditionType, Status: status, Reason: reason, Message: message}, s.stamp())
}
