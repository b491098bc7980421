// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
)

// Rook holds the Deployments of Rook that a shutdown stops.
type Rook struct {
	shutdown    Shutdown
	deployments []appsv1.Deployment
}

// ReadRook reads all Deployments, because that of Rook's operator has its label only in the pod template.
func (s Shutdown) ReadRook(ctx context.Context) (*Rook, error) {
	list, err := bounded.List(ctx, bounded.From(s.Client, &appsv1.DeploymentList{}, ""), metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list Deployments: %w", err)
	}

	return &Rook{shutdown: s, deployments: list.Items}, nil
}

// UsesCeph reports whether a Ceph volume is still attached to a ready Node, which could not unmount it without Ceph.
func (s Shutdown) UsesCeph(ctx context.Context) (bool, error) {
	attachments, err := s.attachments(ctx)

	return slices.ContainsFunc(attachments, func(a storagev1.VolumeAttachmentSpec) bool { return ceph.IsDriver(a.Attacher) }), err
}

func isStopped(d appsv1.Deployment) bool {
	return metav1.HasAnnotation(d.ObjectMeta, controlplanev1.ShutdownAnnotation)
}

// Stopping reports whether Stop has begun. The operator, in whose pod ceph runs, is then gone.
func (r *Rook) Stopping() bool { return slices.ContainsFunc(r.deployments, isStopped) }

func (r *Rook) matching(apps *regexp.Regexp) (found []*appsv1.Deployment) {
	for i := range r.deployments {
		if apps.MatchString(r.deployments[i].Spec.Template.Labels[ceph.AppLabel]) {
			found = append(found, &r.deployments[i])
		}
	}

	return found
}

// Stop scales each group of Deployments to zero once the pods of those before it are gone, or with hurry at once.
func (r *Rook) Stop(ctx context.Context, hurry bool) (waitsFor string, _ error) {
	pods, err := r.shutdown.runningPods(ctx, ceph.AppLabel)
	if err != nil {
		return "", err
	}

	var left []string

	for _, apps := range ceph.StopOrder {
		group := r.matching(apps)

		for _, d := range group {
			if replicas := ptr.Deref(d.Spec.Replicas, 1); !isStopped(*d) && replicas > 0 {
				if err := r.scale(ctx, d, 0, strconv.Itoa(int(replicas))); err != nil {
					return "", err
				}
			}
		}

		for i := range pods {
			if len(group) > 0 && apps.MatchString(pods[i].Labels[ceph.AppLabel]) {
				left = append(left, pods[i].Namespace+"/"+pods[i].Name)
			}
		}

		if len(left) > 0 && !hurry {
			break
		}
	}

	return waitingFor("pods to terminate", left), nil
}

// Start undoes Stop for each group once those before it are ready, or with hurry at once. It keeps a number of replicas
// that someone else has set since.
func (r *Rook) Start(ctx context.Context, hurry bool) (waitsFor string, _ error) {
	for _, apps := range ceph.StartOrder {
		var unready []string

		for _, d := range r.matching(apps) {
			if isStopped(*d) {
				if err := r.scale(ctx, d, formerReplicas(d), ""); err != nil {
					return "", err
				}
			}

			if d.Status.ReadyReplicas < ptr.Deref(d.Spec.Replicas, 1) {
				unready = append(unready, d.Namespace+"/"+d.Name)
			}
		}

		if len(unready) > 0 && !hurry {
			return waitingFor("Deployments to be ready", unready), nil
		}
	}

	return "", nil
}

func formerReplicas(d *appsv1.Deployment) int32 {
	if current := ptr.Deref(d.Spec.Replicas, 1); current > 0 {
		return current
	}

	recorded, _ := strconv.ParseInt(d.Annotations[controlplanev1.ShutdownAnnotation], 10, 32) // An invalid record gives one.

	return max(int32(recorded), 1)
}

// scale sets the replicas and the record in one patch. An empty record is removed.
func (r *Rook) scale(ctx context.Context, d *appsv1.Deployment, replicas int32, record string) error {
	before := d.DeepCopy()
	d.Spec.Replicas = &replicas
	delete(d.Annotations, controlplanev1.ShutdownAnnotation)

	if record != "" {
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, controlplanev1.ShutdownAnnotation, record)
	}

	if err := r.shutdown.Client.Patch(ctx, d, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("scale Deployment %s/%s: %w", d.Namespace, d.Name, err)
	}

	return nil
}
