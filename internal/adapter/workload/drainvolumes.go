// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// pendingVolumes reports the volumes that are still attached to the Node although no remaining pod uses them.
func (d *Drain) pendingVolumes(ctx context.Context) (Pending, error) {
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

type attachment struct {
	// claim is the namespace and name of the PersistentVolumeClaim, or the name of an unbound PersistentVolume.
	claim  string
	driver string

	// inUse is true if a pod on the Node mounts the volume. Once the workloads are gone, only pods that stay do.
	inUse bool
}

// attachments returns the volumes that are attached to the Node, and whether a pod there still uses each.
func (d *Drain) attachments(ctx context.Context) ([]attachment, error) {
	list, err := bounded.List(ctx, d.Client.StorageV1().VolumeAttachments().List, metav1.ListOptions{})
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
		attachments[i].inUse = slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool {
			return !finished(&pod) && slices.Contains(claimsOf(&pod), a.claim)
		})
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
