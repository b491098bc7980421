// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// parallelChanges is how many Nodes or pods a shutdown changes at once.
const parallelChanges = 16

// Shutdown makes the changes of a cluster's shutdown and start. Each is idempotent, and never waits: a method that
// returns what it waits for must be called again.
type Shutdown struct {
	// Client reads live.
	Client client.Client

	// Manager is the UID of the manager's own Pod, which stays.
	Manager types.UID
}

// runningPods returns the unfinished pods on ready Nodes that match a label selector. No kubelet would confirm the end
// of any other pod.
func (s Shutdown) runningPods(ctx context.Context, selector string) ([]corev1.Pod, error) {
	readyBoots, err := s.ReadyBoots(ctx)
	if err != nil {
		return nil, err
	}

	all := bounded.From(s.Client, &corev1.PodList{}, "")

	// Most pods of a large cluster are of no interest, and are dropped page by page.
	relevant := func(ctx context.Context, options metav1.ListOptions) (*corev1.PodList, error) {
		page, err := all(ctx, options)
		if err == nil {
			page.Items = slices.DeleteFunc(page.Items, func(pod corev1.Pod) bool {
				_, onReadyNode := readyBoots[pod.Spec.NodeName]

				return !onReadyNode || finished(&pod) || (selector == "" && len(claimsOf(&pod)) == 0)
			})

			for i := range page.Items {
				markPinned(&page.Items[i])
			}
		}

		return page, err
	}

	list, err := bounded.List(ctx, relevant, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}

	return list.Items, nil
}

// markPinned makes a pod whose template names its node tolerate a cordon, which it bypasses too. Only the managed fields
// show that, and a list drops them. No manager owns the field if the scheduler has set it.
func markPinned(pod *corev1.Pod) {
	if slices.ContainsFunc(pod.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.FieldsV1 != nil && strings.Contains(entry.FieldsV1.GetRawString(), `"f:nodeName"`)
	}) {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists})
	}
}

// stays reports whether a pod with a volume runs until its node shuts down: other pods need it to unmount, or it would
// return at once, as a DaemonSet's does.
func (s Shutdown) stays(ctx context.Context, pod *corev1.Pod) bool {
	cordon := &corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	toleratesCordon := slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool {
		return t.ToleratesTaint(logr.FromContextOrDiscard(ctx), cordon, false)
	})

	return toleratesCordon || ceph.Serves(pod) || (s.Manager != "" && pod.UID == s.Manager)
}

// StopWorkloads deletes the pods that use volumes, with their grace period. A PodDisruptionBudget limits only evictions.
func (s Shutdown) StopWorkloads(ctx context.Context) (waitsFor string, _ error) {
	pods, err := s.runningPods(ctx, "")
	if err != nil {
		return "", err
	}

	var (
		deletions errgroup.Group
		left      []string
	)

	deletions.SetLimit(parallelChanges)

	for i := range pods {
		pod := &pods[i]
		if s.stays(ctx, pod) {
			continue
		}

		left = append(left, pod.Namespace+"/"+pod.Name)

		if pod.DeletionTimestamp == nil {
			deletions.Go(func() error {
				return client.IgnoreNotFound(s.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}))
			})
		}
	}

	return waitingFor("pods to terminate", left), deletions.Wait()
}

// AttachedVolumes waits for the volumes that are attached to a ready Node although no pod there uses them, and then for
// Longhorn to stop exporting its shared volumes.
func (s Shutdown) AttachedVolumes(ctx context.Context) (waitsFor string, _ error) {
	pods, err := s.runningPods(ctx, "")
	if err != nil {
		return "", err
	}

	used, err := s.volumesOf(ctx, slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return !s.stays(ctx, &pod) }))
	if err != nil {
		return "", err
	}

	attachments, err := s.attachments(ctx)
	if err != nil {
		return "", err
	}

	var attached []string

	for i := range attachments {
		if volume := attachments[i].Source.PersistentVolumeName; volume != nil && !used.Has(*volume) {
			attached = append(attached, *volume)
		}
	}

	exporters, err := s.runningPods(ctx, shareManagerLabel)

	for i := range exporters {
		if volume := exporters[i].Labels[shareManagerLabel]; !used.Has(volume) {
			attached = append(attached, volume)
		}
	}

	return waitingFor("volumes to detach", attached), err
}

// attachments returns those of the ready Nodes.
func (s Shutdown) attachments(ctx context.Context) (specs []storagev1.VolumeAttachmentSpec, _ error) {
	readyBoots, err := s.ReadyBoots(ctx)
	if err != nil {
		return nil, err
	}

	list, err := bounded.List(ctx, bounded.From(s.Client, &storagev1.VolumeAttachmentList{}, ""), metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list VolumeAttachments: %w", err)
	}

	for i := range list.Items {
		if _, ready := readyBoots[list.Items[i].Spec.NodeName]; ready {
			specs = append(specs, list.Items[i].Spec)
		}
	}

	return specs, nil
}

// shareManagerLabel names the volume that a pod of Longhorn exports. Source: longhorn-manager, GetShareManagerLabels.
const shareManagerLabel = "longhorn.io/share-manager"

// volumesOf names the PersistentVolumes of some pods.
func (s Shutdown) volumesOf(ctx context.Context, pods []corev1.Pod) (sets.Set[string], error) {
	claims := sets.New[string]()
	for i := range pods {
		claims.Insert(claimsOf(&pods[i])...)
	}

	volumes := sets.New[string]()
	if len(claims) == 0 {
		return volumes, nil
	}

	list, err := bounded.List(ctx, bounded.From(s.Client, &corev1.PersistentVolumeClaimList{}, ""), metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}

	for i := range list.Items {
		if claim := &list.Items[i]; claims.Has(claim.Namespace + "/" + claim.Name) {
			volumes.Insert(claim.Spec.VolumeName)
		}
	}

	return volumes, nil
}

func waitingFor(what string, names []string) string {
	if len(names) == 0 {
		return ""
	}

	return "waiting for " + what + ": " + prose.Names(names)
}
