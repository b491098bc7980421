// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// SetFaults changes the injected faults: s.SetFaults(ctx, func(f *model.Faults) { f.RebuildStalls["data"] = true }).
func (s *Sim) SetFaults(ctx context.Context, change func(*model.Faults)) error {
	return s.act(ctx, func() { change(&s.reality.Faults) })
}

// act runs a function that changes simulated hardware, and then reconciles so that Longhorn's objects reflect the change.
func (s *Sim) act(ctx context.Context, act func()) error {
	s.mu.Lock()
	act()
	s.mu.Unlock()

	return s.Settle(ctx)
}

// FailReplica kills the process of a volume's replica on a node.
func (s *Sim) FailReplica(ctx context.Context, volume, node string) error {
	return s.change(ctx, func(state *model.State) error {
		for name, r := range state.Replicas {
			if r.Spec.VolumeName == volume && r.Spec.NodeID == node {
				s.reality.Kill(name)

				return nil
			}
		}

		return fmt.Errorf("volume %s has no replica on node %s", volume, node)
	})
}

// StartTask has Longhorn attach a volume for a task, such as a backup, that takes a duration.
func (s *Sim) StartTask(ctx context.Context, volume string, task model.Task, takes time.Duration) error {
	return s.change(ctx, func(state *model.State) error {
		state.StartTask(volume, task, takes)

		return nil
	})
}

// WipeDisk erases a disk, as a reinstall does. It gets a new UUID, and its replicas are lost.
func (s *Sim) WipeDisk(ctx context.Context, node, at string) error {
	return s.act(ctx, func() { s.reality.Wipe(node, at) })
}

// RefuseAsSyncing makes the webhook reject the given number of updates to Longhorn nodes, with Longhorn's retryable
// error that the node's disks are still syncing.
func (s *Sim) RefuseAsSyncing(times int) {
	s.hook.mu.Lock()
	defer s.hook.mu.Unlock()

	s.hook.syncing = times
}

// SetSetting changes one of Longhorn's settings, as a user does.
func (s *Sim) SetSetting(ctx context.Context, name, value string) error {
	setting := &lh.Setting{ObjectMeta: metav1.ObjectMeta{Namespace: s.options.Namespace, Name: name}}

	return s.patch(ctx, setting, func() { setting.Value = value })
}

// PatchNode changes the spec of a Longhorn node, as a user does.
func (s *Sim) PatchNode(ctx context.Context, node string, change func(*lh.NodeSpec)) error {
	n := &lh.Node{ObjectMeta: metav1.ObjectMeta{Namespace: s.options.Namespace, Name: node}}

	return s.patch(ctx, n, func() { change(&n.Spec) })
}

// Cordon marks a Kubernetes Node as unschedulable, or as schedulable.
func (s *Sim) Cordon(ctx context.Context, node string, unschedulable bool) error {
	kube := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}

	return s.patch(ctx, kube, func() { kube.Spec.Unschedulable = unschedulable })
}

// patch changes an existing object or its status as a user does, and then reconciles.
func (s *Sim) patch(ctx context.Context, object client.Object, change func()) error {
	if err := s.user.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return err
	}

	if _, err := controllerutil.CreateOrPatch(ctx, s.user, object, func() error { change(); return nil }); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// SetReady sets a Kubernetes Node's Ready condition, for tests without a kubelet. Unknown means that the node is down;
// False means that it runs but is unhealthy.
func (s *Sim) SetReady(ctx context.Context, node string, ready corev1.ConditionStatus) error {
	kube := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}

	return s.patch(ctx, kube, func() {
		for i := range kube.Status.Conditions {
			if condition := &kube.Status.Conditions[i]; condition.Type == corev1.NodeReady {
				condition.Status = ready
				condition.LastTransitionTime = metav1.Now()
			}
		}
	})
}

// Reboot gives a Kubernetes Node a new boot ID, for tests without a kubelet. Its processes end.
func (s *Sim) Reboot(ctx context.Context, node string) error {
	kube := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}

	return s.patch(ctx, kube, func() { kube.Status.NodeInfo.BootID += "+" })
}

// EvictPod evicts a pod through the eviction API, as a drain does, subject to disruption budgets.
func (s *Sim) EvictPod(ctx context.Context, namespace, name string) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	if err := s.user.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{}); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// UpgradeLonghorn simulates a Longhorn upgrade, after which the running engines and replicas stay in the instance
// managers of the previous release.
func (s *Sim) UpgradeLonghorn(ctx context.Context) error {
	return s.change(ctx, func(state *model.State) error {
		state.UpgradeLonghorn()

		return nil
	})
}

// NewNode returns a ready Kubernetes Node, for tests in which nothing else creates Nodes. A machine with another system
// UUID has other disks.
func NewNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}},
		Spec:       corev1.NodeSpec{ProviderID: "sim:///" + name},
		Status: corev1.NodeStatus{
			NodeInfo: corev1.NodeSystemInfo{BootID: "boot-1", SystemUUID: name},
			Conditions: []corev1.NodeCondition{{
				Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now(),
			}},
		},
	}
}

// AddNodes creates Kubernetes Nodes, which Longhorn then registers.
func (s *Sim) AddNodes(ctx context.Context, nodes ...*corev1.Node) error {
	for _, node := range nodes {
		if err := s.user.Create(ctx, node); err != nil {
			return err
		}
	}

	return s.Settle(ctx)
}
