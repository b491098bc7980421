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

// Evicts reports whether any pending pod is not terminating yet.
func (p Pending) Evicts() bool {
	return slices.ContainsFunc(p.pods, func(pod corev1.Pod) bool { return pod.DeletionTimestamp == nil })
}

// Pending returns the pods to evict next or, once the workloads are gone, the volumes that are still attached.
func (d *Drain) Pending(ctx context.Context) (Pending, error) {
	list, errs := d.helper(ctx).GetPodsForDeletion(d.Node.Name)
	if err := errors.Join(errs...); err != nil {
		return Pending{}, fmt.Errorf("failed to list the pods of Node %s: %w", d.Node.Name, err)
	}

	pods, err := d.withoutServingInstanceManagers(ctx, list.Pods())
	if err != nil {
		return Pending{}, err
	}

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

	attachments, err := d.attachments(ctx)
	if err != nil {
		return Pending{}, err
	}

	var detaching []string

	for _, attachment := range attachments {
		if !attachment.inUse {
			detaching = append(detaching, attachment.claim)
		}
	}

	if len(detaching) == 0 {
		return Pending{}, nil
	}

	return Pending{Message: "waiting for volumes to detach: " + prose.Names(detaching)}, nil
}

// withoutServingInstanceManagers leaves out the instance managers if a pod that stays uses a Longhorn volume. They serve that volume,
// and Longhorn keeps their PodDisruptionBudget for as long as it is attached.
func (d *Drain) withoutServingInstanceManagers(ctx context.Context, pods []corev1.Pod) ([]corev1.Pod, error) {
	if !slices.ContainsFunc(pods, isInstanceManager) {
		return pods, nil
	}

	attachments, err := d.attachments(ctx)
	if slices.ContainsFunc(attachments, func(a attachment) bool { return a.inUse && a.driver == longhorn.CSIDriver }) {
		pods = slices.DeleteFunc(pods, isInstanceManager)
	}

	return pods, err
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

// attachment is a CSI volume that is attached to the Node.
type attachment struct {
	// claim is the namespace and name of the PersistentVolumeClaim, or the name of an unbound PersistentVolume.
	claim  string
	driver string

	// inUse is true if a pod on the Node mounts the volume. Once the workloads are gone, only pods that stay do.
	inUse bool
}

func (d *Drain) attachments(ctx context.Context) ([]attachment, error) {
	list, err := d.Client.StorageV1().VolumeAttachments().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to list the volumes of Node %s: %w", d.Node.Name, err)
	}

	var attachments []attachment

	for _, item := range list.Items {
		name := item.Spec.Source.PersistentVolumeName
		if item.Spec.NodeName != d.Node.Name || name == nil || !item.Status.Attached {
			continue
		}

		switch volume, err := d.Client.CoreV1().PersistentVolumes().Get(ctx, *name, metav1.GetOptions{}); {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, fmt.Errorf("failed to read PersistentVolume %s: %w", *name, err)
		case volume.Spec.ClaimRef != nil:
			attachments = append(attachments, attachment{claim: volume.Spec.ClaimRef.Namespace + "/" + volume.Spec.ClaimRef.Name, driver: item.Spec.Attacher})
		default:
			attachments = append(attachments, attachment{claim: *name, driver: item.Spec.Attacher})
		}
	}

	if len(attachments) == 0 {
		return nil, nil
	}

	pods, err := d.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + d.Node.Name})
	if err != nil {
		return nil, fmt.Errorf("failed to list the pods of Node %s: %w", d.Node.Name, err)
	}

	for i, a := range attachments {
		attachments[i].inUse = slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool { return slices.Contains(claimsOf(&pod), a.claim) })
	}

	return attachments, nil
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
