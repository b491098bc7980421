// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubectl/pkg/drain"

	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// Drain empties a cordoned Node through the eviction API. It keeps no state and never waits: call Pending, and Evict until nothing
// is pending. Like Cluster API's drain, it evicts pods without a controller and pods with emptyDir volumes.
type Drain struct {
	Client kubernetes.Interface
	Node   *corev1.Node

	// Since is when the Node was cordoned. Later pods tolerate the cordon or bypass the scheduler, so they would return after every
	// eviction. They stay unless they have volumes.
	Since time.Time

	// Skip selects pods that stay, and Keep is the UID of one more.
	Skip []metav1.LabelSelector
	Keep types.UID

	// OnlyWithVolumes limits the drain to pods with PersistentVolumeClaims, for a node whose pods have nowhere else to run.
	OnlyWithVolumes bool

	// StorageNamespace holds Longhorn's pods. Volumes need them to detach, so a second drain with Storage set evicts only those.
	// Share managers count as workloads, because they keep a volume attached.
	StorageNamespace string
	Storage          bool

	SkipInstanceManagers bool
}

// Pending is what a drain waits for.
type Pending struct {
	pods []corev1.Pod

	// Message is empty when the Node is drained.
	Message string
}

// Pending returns the pods to evict next or, once the workloads are gone, the volumes that are still attached.
func (d *Drain) Pending(ctx context.Context) (Pending, error) {
	list, errs := d.helper(ctx).GetPodsForDeletion(d.Node.Name)
	if err := errors.Join(errs...); err != nil {
		return Pending{}, fmt.Errorf("failed to list the pods of Node %s: %w", d.Node.Name, err)
	}

	pods := list.Pods()
	last := func(pod corev1.Pod) bool { return pod.Labels[longhorn.ComponentLabel] != "" }

	if others := slices.DeleteFunc(slices.Clone(pods), last); len(others) > 0 {
		pods = others
	}

	if len(pods) > 0 {
		names := make([]string, len(pods))
		for i := range pods {
			names[i] = pods[i].Namespace + "/" + pods[i].Name
		}

		return Pending{pods, "waiting for pods to terminate: " + prose.Names(names)}, nil
	}

	// Without a kubelet, nothing unmounts.
	if d.Storage || !NodeReady(d.Node) {
		return Pending{}, nil
	}

	attached, err := d.attached(ctx)
	if err != nil {
		return Pending{}, fmt.Errorf("failed to list the volumes of Node %s: %w", d.Node.Name, err)
	} else if len(attached) == 0 {
		return Pending{}, nil
	}

	return Pending{Message: "waiting for volumes to detach: " + prose.Names(attached)}, nil
}

// Evict requests the eviction of the pending pods. The error names those that were rejected.
func (d *Drain) Evict(ctx context.Context, pending Pending) error {
	var refused []string

	for _, pod := range pending.pods {
		if pod.DeletionTimestamp != nil {
			continue
		}

		err := d.helper(ctx).EvictPod(pod, policyv1.SchemeGroupVersion)

		if cause, ok := apierrors.StatusCause(err, policyv1.DisruptionBudgetCause); ok {
			refused = append(refused, fmt.Sprintf("a PodDisruptionBudget blocks the eviction of pod %s/%s (%s)", pod.Namespace, pod.Name, cause.Message))
		} else if err != nil && !apierrors.IsNotFound(err) {
			refused = append(refused, fmt.Sprintf("failed to evict pod %s/%s: %v", pod.Namespace, pod.Name, err))
		}
	}

	if len(refused) > 0 {
		return errors.New(prose.Named(refused))
	}

	return nil
}

func (d *Drain) helper(ctx context.Context) *drain.Helper {
	helper := &drain.Helper{
		Ctx: ctx, Client: d.Client, Out: io.Discard, ErrOut: io.Discard,
		Force: true, IgnoreAllDaemonSets: true, DeleteEmptyDirData: true, GracePeriodSeconds: -1,
		AdditionalFilters: []drain.PodFilter{func(pod corev1.Pod) drain.PodDeleteStatus {
			if d.stays(pod) {
				return drain.MakePodDeleteStatusSkip()
			}

			return drain.MakePodDeleteStatusOkay()
		}},
	}

	if !NodeReady(d.Node) {
		helper.SkipWaitForDeleteTimeoutSeconds = 1
	}

	return helper
}

func (d *Drain) stays(pod corev1.Pod) bool {
	switch {
	case d.Keep != "" && pod.UID == d.Keep,
		d.OnlyWithVolumes && len(claimsOf(&pod)) == 0,
		d.Storage != (pod.Namespace == d.StorageNamespace && pod.Labels[longhorn.ComponentLabel] != "share-manager"),
		d.SkipInstanceManagers && isInstanceManager(pod),
		pod.CreationTimestamp.After(d.Since) && len(claimsOf(&pod)) == 0:
		return true
	}

	return slices.ContainsFunc(d.Skip, func(skip metav1.LabelSelector) bool {
		selector, err := metav1.LabelSelectorAsSelector(&skip)

		return err == nil && selector.Matches(labels.Set(pod.Labels))
	})
}

func isInstanceManager(pod corev1.Pod) bool {
	return pod.Labels[longhorn.ComponentLabel] == "instance-manager"
}

// attached names the CSI volumes of any driver that are attached to the Node, except those of pods that stay.
func (d *Drain) attached(ctx context.Context) ([]string, error) {
	attachments, err := d.Client.StorageV1().VolumeAttachments().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	var claims []string

	for _, attachment := range attachments.Items {
		name := attachment.Spec.Source.PersistentVolumeName
		if attachment.Spec.NodeName != d.Node.Name || name == nil || !attachment.Status.Attached {
			continue
		}

		switch volume, err := d.Client.CoreV1().PersistentVolumes().Get(ctx, *name, metav1.GetOptions{}); {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, err
		case volume.Spec.ClaimRef != nil:
			claims = append(claims, volume.Spec.ClaimRef.Namespace+"/"+volume.Spec.ClaimRef.Name)
		default:
			claims = append(claims, *name)
		}
	}

	if len(claims) == 0 {
		return nil, nil
	}

	staying, err := d.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + d.Node.Name})
	if err != nil {
		return nil, err
	}

	return slices.DeleteFunc(claims, func(claim string) bool {
		return slices.ContainsFunc(staying.Items, func(pod corev1.Pod) bool { return slices.Contains(claimsOf(&pod), claim) })
	}), nil
}

func claimsOf(pod *corev1.Pod) []string {
	var claims []string

	for _, volume := range pod.Spec.Volumes {
		switch {
		case volume.PersistentVolumeClaim != nil:
			claims = append(claims, pod.Namespace+"/"+volume.PersistentVolumeClaim.ClaimName)
		case volume.Ephemeral != nil:
			claims = append(claims, pod.Namespace+"/"+pod.Name+"-"+volume.Name)
		}
	}

	return claims
}
