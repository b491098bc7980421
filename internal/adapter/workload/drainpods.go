// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
)

type drainedPod struct {
	*corev1.Pod
	treatment
}

// podsToDrain returns the pods that must be gone before the drain ends.
func (d *Drain) podsToDrain(ctx context.Context) ([]drainedPod, error) {
	list, errs := d.helper(ctx).GetPodsForDeletion(d.Node.Name)
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("failed to list the pods of Node %s: %w", d.Node.Name, err)
	}

	namespaces, err := d.namespaceLabels(ctx)
	if err != nil {
		return nil, err
	}

	var (
		pods              []drainedPod
		keepsShareManager bool
	)

	for _, pod := range list.Pods() {
		treatment := d.treatmentOf(&pod, namespaces[pod.Namespace])

		switch {
		case treatment.behavior == skip:
			keepsShareManager = keepsShareManager || (isShareManager(&pod) && !finished(&pod))
		case d.Storage == d.servesVolumes(&pod): // The storage drain takes Longhorn's pods, and the other one the rest.
			pods = append(pods, drainedPod{&pod, treatment})
		}
	}

	return d.withoutServingInstanceManagers(ctx, pods, keepsShareManager)
}

// namespaceLabels returns the labels of each Namespace, if a rule needs them.
func (d *Drain) namespaceLabels(ctx context.Context) (map[string]labels.Set, error) {
	if !d.Rules.selectNamespaces() {
		return nil, nil
	}

	list, err := bounded.List(ctx, d.Client.CoreV1().Namespaces().List, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to list the Namespaces that MachineDrainRules select: %w", err)
	}

	return xslices.ToMap(list.Items, func(namespace corev1.Namespace) (string, labels.Set) { return namespace.Name, namespace.Labels }), nil
}

// treatmentOf combines Cluster API's label and rules with the drain's own exceptions.
func (d *Drain) treatmentOf(pod *corev1.Pod, namespace labels.Set) treatment {
	wanted := d.Rules.treatmentOf(pod, namespace)

	wouldReturn := pod.CreationTimestamp.After(d.Since) // It has started despite the cordon.
	completed := wanted.behavior == waitCompleted && finished(pod)
	evictionIsPointless := wanted.behavior == evict && len(claimsOf(pod)) == 0 && (d.OnlyWithVolumes || wouldReturn)

	if d.keeps(pod) || completed || evictionIsPointless {
		return treatment{behavior: skip}
	}

	return wanted
}

// keeps reports whether the drain's own settings exempt a pod from eviction.
func (d *Drain) keeps(pod *corev1.Pod) bool {
	if (d.Keep != "" && pod.UID == d.Keep) || (d.SkipInstanceManagers && isInstanceManager(pod)) {
		return true
	}

	return slices.ContainsFunc(d.Skip, func(skipped metav1.LabelSelector) bool {
		selector, err := metav1.LabelSelectorAsSelector(&skipped)

		return err == nil && selector.Matches(labels.Set(pod.Labels))
	})
}

// servesVolumes reports whether volumes need this Longhorn pod to detach, so that only the storage drain evicts it.
func (d *Drain) servesVolumes(pod *corev1.Pod) bool {
	return pod.Namespace == d.StorageNamespace && !isShareManager(pod)
}

// withoutServingInstanceManagers leaves out the instance managers if a pod that stays uses or exports a Longhorn
// volume. They serve that volume, and Longhorn keeps their PodDisruptionBudget for as long as it is attached.
func (d *Drain) withoutServingInstanceManagers(ctx context.Context, pods []drainedPod, keepsShareManager bool) ([]drainedPod, error) {
	instanceManager := func(pod drainedPod) bool { return isInstanceManager(pod.Pod) }
	if !slices.ContainsFunc(pods, instanceManager) {
		return pods, nil
	}

	attachments, err := d.attachments(ctx)
	keepsVolume := slices.ContainsFunc(attachments, func(a attachment) bool { return a.inUse && a.driver == longhornapi.CSIDriver })

	if keepsVolume || keepsShareManager {
		pods = slices.DeleteFunc(pods, instanceManager)
	}

	return pods, err
}

// firstBatch returns the pods with the lowest order. Longhorn's instance managers and share managers, and then Ceph, go
// last whatever their order, because the other pods need them to unmount.
func firstBatch(pods []drainedPod) []drainedPod {
	rank := func(pod drainedPod) int {
		switch {
		case ceph.Serves(pod.Pod):
			return 2
		case pod.Labels[longhornapi.ComponentLabel] != "":
			return 1
		default:
			return 0
		}
	}
	compare := func(a, b drainedPod) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.order, b.order)) }
	first := slices.MinFunc(pods, compare)

	return slices.DeleteFunc(pods, func(pod drainedPod) bool { return compare(pod, first) != 0 })
}

func finished(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

func isInstanceManager(pod *corev1.Pod) bool {
	return pod.Labels[longhornapi.ComponentLabel] == "instance-manager"
}

func isShareManager(pod *corev1.Pod) bool {
	return pod.Labels[longhornapi.ComponentLabel] == "share-manager"
}
