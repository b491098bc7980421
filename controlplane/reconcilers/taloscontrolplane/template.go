// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// metadataReader reads any kind from the metadata cache. It leaves an unstructured object empty and keeps its metadata.
type metadataReader struct {
	client.Reader

	metadata *metav1.PartialObjectMetadata
}

// Get reads a typed object as usual. For an unstructured one, it only fills r.metadata, and leaves the object empty.
func (r metadataReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	whole, ok := object.(*unstructured.Unstructured)
	if !ok {
		return r.Reader.Get(ctx, key, object, options...)
	}

	r.metadata.SetGroupVersionKind(whole.GroupVersionKind())
	err := r.Reader.Get(ctx, key, r.metadata, options...)
	r.metadata.SetGroupVersionKind(whole.GroupVersionKind()) // A client may clear it.

	return err
}

// kindReadTimeout limits a read of one kind. The first read waits for an informer, which never syncs without RBAC permissions.
const kindReadTimeout = 5 * time.Second

// kindReads holds the kinds that could not be read in this reconcile, with the reason.
type kindReads struct{ failed map[schema.GroupKind]error }

// try runs read with a timeout, unless reading this kind has already failed. NotFound is not a failure.
func (k *kindReads) try(ctx context.Context, kind schema.GroupKind, read func(context.Context) error) error {
	if err := k.failed[kind]; err != nil {
		return err
	}

	bounded, cancel := context.WithTimeout(ctx, kindReadTimeout)
	defer cancel()

	err := read(bounded)

	// Cancellation is not a failure of the kind.
	if err == nil || apierrors.IsNotFound(err) || ctx.Err() != nil {
		return err
	}

	const remedy = `grant the manager get, list and watch on this kind; see "Infrastructure permissions" in docs/kinds/taloscontrolplane.md`

	switch {
	case bounded.Err() != nil:
		err = fmt.Errorf("%s cannot be read within %s: %s", kind, kindReadTimeout, remedy)
	case apierrors.IsForbidden(err):
		err = fmt.Errorf("%w: %s", err, remedy)
	}

	if k.failed == nil {
		k.failed = map[schema.GroupKind]error{}
	}

	k.failed[kind] = err

	return err
}

func (k *kindReads) unreadable() string {
	return prose.Named(xslices.Map(slices.Collect(maps.Values(k.failed)), error.Error))
}

// referenced returns the referenced object's metadata, or nil if it does not exist. Cluster API resolves the API version.
func (r observer) referenced(
	ctx context.Context, kinds *kindReads, ref clusterv1.ContractVersionedObjectReference, namespace string,
) (*metav1.PartialObjectMetadata, error) {
	metadata := &metav1.PartialObjectMetadata{}

	err := kinds.try(ctx, schema.GroupKind{Group: ref.APIGroup, Kind: ref.Kind}, func(ctx context.Context) error {
		_, err := external.GetObjectFromContractVersionedRef(ctx, metadataReader{r.client, metadata}, ref, namespace)

		return err
	})
	if err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	return metadata, nil
}

// infrastructure returns the metadata of a Machine's infrastructure machine, or nil if that does not exist.
func (r observer) infrastructure(ctx context.Context, kinds *kindReads, machine *clusterv1.Machine) (*metav1.PartialObjectMetadata, error) {
	metadata, err := r.referenced(ctx, kinds, machine.Spec.InfrastructureRef, machine.Namespace)
	if err != nil {
		return nil, fmt.Errorf("infrastructure of Machine %s: %w", machine.Name, err)
	}

	return metadata, nil
}

type template struct {
	// metadata is nil if the template does not exist or cannot be read. problem then explains that.
	metadata *metav1.PartialObjectMetadata
	problem  string

	// digest identifies its content.
	digest string
}

// template reads the infrastructure template, or returns last if its cached metadata is unchanged, to save a live read.
func (r observer) template(
	ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, kinds *kindReads, last template,
) (found template, err error) {
	if cluster == nil || !tcp.DeletionTimestamp.IsZero() || !cluster.DeletionTimestamp.IsZero() {
		return template{}, nil
	}

	ref := tcp.Spec.MachineTemplate.Spec.InfrastructureRef

	if found.metadata, err = r.referenced(ctx, kinds, ref, tcp.Namespace); found.metadata != nil {
		if reflect.DeepEqual(found.metadata, last.metadata) {
			return last, nil
		}

		found.digest, err = r.readDigest(ctx, found.metadata)
	}

	switch {
	case err != nil:
		return template{problem: fmt.Sprintf("%s %s cannot be read (spec.machineTemplate.spec.infrastructureRef): %s", ref.Kind, ref.Name, err)}, ctx.Err()
	case found.metadata == nil:
		found.problem = fmt.Sprintf("%s %s does not exist (spec.machineTemplate.spec.infrastructureRef)", ref.Kind, ref.Name)
	}

	return found, nil
}

func (r observer) readDigest(ctx context.Context, metadata *metav1.PartialObjectMetadata) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, kindReadTimeout)
	defer cancel()

	template := &unstructured.Unstructured{}
	template.SetGroupVersionKind(metadata.GroupVersionKind())

	if err := r.live.Get(ctx, client.ObjectKeyFromObject(metadata), template); err != nil {
		return "", err
	}

	return contentDigest(template), nil
}

func contentDigest(template *unstructured.Unstructured) string {
	return digest(template.Object["spec"])
}

// infrastructureKind returns the kind of the objects that are made from the template, which must exist.
func (o *observation) infrastructureKind() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(o.template.metadata.APIVersion, strings.TrimSuffix(o.template.metadata.Kind, clusterv1.TemplateSuffix))
}

// ownTemplate makes the Cluster an owner of the template, so that clusterctl move includes it.
func (r maintainer) ownTemplate(ctx context.Context, seen *observation) error {
	template := seen.template.metadata
	if template == nil {
		return nil
	}

	owner := metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: clusterKind, Name: seen.cluster.Name, UID: seen.cluster.UID}
	if util.HasExactOwnerRef(template.OwnerReferences, owner) {
		return nil
	}

	// Do not restore the owner of a deliberately orphaned template.
	cluster := &clusterv1.Cluster{}
	if err := r.live.Get(ctx, client.ObjectKeyFromObject(seen.cluster), cluster); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("%s %s: make the Cluster an owner: %w", template.Kind, template.Name, err)
	}

	if cluster.UID != seen.cluster.UID || !cluster.DeletionTimestamp.IsZero() {
		return nil
	}

	wanted := template.DeepCopy()
	wanted.OwnerReferences = util.EnsureOwnerRef(wanted.OwnerReferences, owner)

	if err := r.client.Patch(ctx, wanted, objects.IfUnchanged(template)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("%s %s: make the Cluster an owner: %w", template.Kind, template.Name, err)
	}

	return nil
}

// newInfrastructure builds an infrastructure machine from the current template, and returns the record of that template.
func (r creator) newInfrastructure(ctx context.Context, seen *observation, name string) (*unstructured.Unstructured, controlplane.TemplateRecord, error) {
	tcp := seen.controlPlane
	ref := tcp.Spec.MachineTemplate.Spec.InfrastructureRef

	template, err := external.GetObjectFromContractVersionedRef(ctx, r.client, ref, tcp.Namespace)
	if err != nil {
		return nil, controlplane.TemplateRecord{}, fmt.Errorf("%s %s: %w", ref.Kind, ref.Name, err)
	}

	owner := referenceTo(tcp)
	record := controlplane.TemplateRecord{Name: ref.Name, Digest: contentDigest(template)}

	infrastructure, err := external.GenerateTemplate(&external.GenerateTemplateInput{
		Template: template,
		TemplateRef: &corev1.ObjectReference{
			APIVersion: template.GetAPIVersion(), Kind: ref.Kind, Namespace: tcp.Namespace, Name: ref.Name,
		},
		Namespace: tcp.Namespace, Name: name, ClusterName: seen.clusterName, OwnerRef: &owner,
		Labels: labelsFor(tcp, seen.clusterName), Annotations: annotationsFor(tcp),
	})

	return infrastructure, record, err
}
