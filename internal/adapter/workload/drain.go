// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubectl/pkg/drain"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Drain empties a cordoned Node through the eviction API. It keeps no state and never waits: call Pending, and Evict
// until nothing is pending. Like Cluster API, it evicts pods without a controller and pods with emptyDir volumes.
type Drain struct {
	Client kubernetes.Interface
	Node   *corev1.Node

	// Since is when the Node was cordoned. Later pods tolerate the cordon or bypass the scheduler, so they would return
	// after every eviction. They stay unless they have volumes.
	Since time.Time

	// Skip selects pods that stay, and Keep is the UID of one more.
	Skip []metav1.LabelSelector
	Keep types.UID

	// Rules, and the pod label cluster.x-k8s.io/drain, decide about the other pods.
	Rules DrainRules

	// OnlyWithVolumes limits the evictions to pods with PersistentVolumeClaims, for a node whose pods have nowhere else to run.
	OnlyWithVolumes bool

	// StorageNamespace holds Longhorn's pods. Volumes need them to detach, so a second drain with Storage set evicts only
	// those. Share managers count as workloads, because they keep a volume attached.
	StorageNamespace string
	Storage          bool

	SkipInstanceManagers bool
}

// Pending is what a drain waits for.
type Pending struct {
	// pods are to be evicted, or are terminating.
	pods []corev1.Pod

	// Message is empty when the Node is drained.
	Message string
}

// Evicts reports whether any pod remains to be evicted.
func (p Pending) Evicts() bool {
	return slices.ContainsFunc(p.pods, func(pod corev1.Pod) bool { return pod.DeletionTimestamp == nil })
}

// Pending returns what the drain waits for: the next batch of pods or, once only Ceph's are left, attached volumes.
func (d *Drain) Pending(ctx context.Context) (Pending, error) {
	pods, err := d.podsToDrain(ctx)
	if err != nil {
		return Pending{}, err
	}

	// A volume is unmapped after its pod is gone, which hangs without Ceph, so Ceph's pods wait for that. On a Node
	// that is not ready, no kubelet unmounts anything, so waiting is pointless.
	workloadsGone := !slices.ContainsFunc(pods, func(pod drainedPod) bool { return !ceph.Serves(pod.Pod) })
	if workloadsGone && !d.Storage && health.NodeReady(d.Node) {
		if volumes, err := d.pendingVolumes(ctx); err != nil || volumes.Message != "" {
			return volumes, err
		}
	}

	if len(pods) == 0 {
		return Pending{}, nil
	}

	return pendingPods(firstBatch(pods)), nil
}

func pendingPods(batch []drainedPod) Pending {
	var (
		pending                 Pending
		terminating, completing []string
		waits                   []string
	)

	for _, pod := range batch {
		name := pod.Namespace + "/" + pod.Name

		if pod.behavior == waitCompleted {
			completing = append(completing, name)
		} else {
			terminating = append(terminating, name)
			pending.pods = append(pending.pods, *pod.Pod)
		}
	}

	if len(terminating) > 0 {
		waits = append(waits, "waiting for pods to terminate: "+prose.Names(terminating))
	}

	if len(completing) > 0 {
		waits = append(waits, "waiting for pods to complete: "+prose.Names(completing))
	}

	pending.Message = strings.Join(waits, "; ")

	return pending
}

// Evict requests the eviction of the pending pods. The error names those that were rejected.
func (d *Drain) Evict(ctx context.Context, pending Pending) error {
	var (
		rejected []string
		remedy   string
	)

	for _, pod := range pending.pods {
		if pod.DeletionTimestamp != nil {
			continue
		}

		err := d.helper(ctx).EvictPod(pod, policyv1.SchemeGroupVersion)

		if cause, ok := apierrors.StatusCause(err, policyv1.DisruptionBudgetCause); ok {
			rejected = append(rejected, fmt.Sprintf("a PodDisruptionBudget blocks the eviction of pod %s/%s (%s)", pod.Namespace, pod.Name, cause.Message))
			remedy = ". Repair or add the application's other pods, or relax its budget"
		} else if err != nil && !apierrors.IsNotFound(err) {
			rejected = append(rejected, fmt.Sprintf("failed to evict pod %s/%s: %v", pod.Namespace, pod.Name, err))
		}
	}

	if len(rejected) > 0 {
		return errors.New(prose.Named(rejected) + remedy)
	}

	return nil
}

// helper returns kubectl's drain helper. It skips DaemonSet and static pods, and terminating ones on an unready Node.
func (d *Drain) helper(ctx context.Context) *drain.Helper {
	helper := &drain.Helper{
		Ctx: ctx, Client: d.Client, Out: io.Discard, ErrOut: io.Discard,
		Force: true, IgnoreAllDaemonSets: true, DeleteEmptyDirData: true, GracePeriodSeconds: -1,
	}

	if !health.NodeReady(d.Node) {
		helper.SkipWaitForDeleteTimeoutSeconds = 1
	}

	return helper
}
