// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Fingerprint hashes the cached state of all inputs of a machine config. Equal ones render to the same bytes or error.
type Fingerprint [sha256.Size]byte

// Version identifies one state of an API object.
type Version struct {
	UID types.UID

	// Generation is set for objects where only the spec matters.
	Generation int64 `json:",omitempty"`

	// ResourceVersion is set for objects without a generation.
	ResourceVersion string `json:",omitempty"`

	// Allow and Accept are annotations of a TalosConfigPatch, which can change without a new generation.
	Allow, Accept string `json:",omitempty"`
}

// ContentVersion returns a Version that changes with every write to the Secret. It is zero for nil.
func ContentVersion(secret *corev1.Secret) Version {
	if secret == nil {
		return Version{}
	}

	return Version{UID: secret.UID, ResourceVersion: secret.ResourceVersion}
}

func specVersion(object metav1.Object) Version {
	return Version{UID: object.GetUID(), Generation: object.GetGeneration()}
}

// facts holds a config's inputs in hashable form.
type facts struct {
	Cluster       clusterFacts
	Machine       machineconfig.Machine
	TalosConfig   any
	ClusterConfig *Version       `json:",omitempty"`
	Promoted      string         `json:",omitempty"`
	Storage       *Version       `json:",omitempty"`
	Patches       []Version      `json:",omitempty"`
	Objects       []objectFacts  `json:",omitempty"`
	Faults        []string       `json:",omitempty"`
	Secrets       map[string]any `json:",omitempty"`
}

// clusterFacts are the Cluster fields that a render uses. Labels only affect selection.
type clusterFacts struct {
	UID      types.UID
	Name     string
	Endpoint clusterv1.APIEndpoint
	Network  clusterv1.ClusterNetwork
	Move     apiendpoint.Overlap `json:",omitzero"`
}

type objectFacts struct {
	Key     machineconfig.ObjectKey
	Version Version
}

// Fingerprint hashes the observed inputs, the bundle Secret's version and the machine's pinned config contract, if any.
func (r *Reader) Fingerprint(ctx context.Context, seen Observed, bundle Version, pin string) (Fingerprint, error) {
	state, err := r.facts(ctx, seen)
	if err != nil {
		return Fingerprint{}, err
	}

	state.TalosConfig = specVersion(seen.TalosConfig)
	state.Secrets = map[string]any{"bundle": bundle, "pin": pin}

	return state.sum()
}

// facts collects the versions of all cached inputs. Selection errors become part of the result, and do not fail it.
func (r *Reader) facts(ctx context.Context, seen Observed) (facts, error) {
	state := facts{
		Cluster:  clusterFacts{seen.Cluster.UID, seen.Cluster.Name, apiendpoint.InUse(seen.Cluster), seen.Cluster.Spec.ClusterNetwork, apiendpoint.Of(seen.Cluster).Overlap()},
		Machine:  seen.Machine,
		Promoted: seen.Cluster.Annotations[controlplanev1.PromotedAnnotation],
	}

	if seen.fault != nil {
		state.Faults = append(state.Faults, seen.fault.Error())
	}

	in := seen.input()

	if governing, err := storage.Select(in.Cluster, in.Storages, in.Machine.Labels); err != nil {
		state.Faults = append(state.Faults, err.Error())
	} else if governing != nil {
		state.Storage = new(specVersion(governing))
	}

	patches, err := machineconfig.SelectPatches(in)
	if err != nil {
		state.Faults = append(state.Faults, err.Error())
	}

	for _, patch := range patches {
		state.Patches = append(state.Patches, PatchVersion(patch.Object()))
	}

	objects := machineconfig.ReferencedObjects(in)

	if config := seen.ClusterConfig; config != nil {
		state.ClusterConfig = new(specVersion(config))

		for _, name := range ReferencedSecrets(config) {
			objects = append(objects, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name})
		}
	}

	for _, key := range objects {
		version, err := r.Version(ctx, seen.TalosConfig.Namespace, key)
		if err != nil {
			return state, err
		}

		state.Objects = append(state.Objects, objectFacts{key, version})
	}

	return state, nil
}

func (f facts) sum() (Fingerprint, error) {
	encoded, err := json.Marshal(f)
	if err != nil {
		return Fingerprint{}, fmt.Errorf("encode the inputs: %w", err)
	}

	return sha256.Sum256(encoded), nil
}

// Version returns the version of a Secret or ConfigMap from the metadata cache, or zero if it does not exist.
func (r *Reader) Version(ctx context.Context, namespace string, key machineconfig.ObjectKey) (Version, error) {
	object, err := r.Metadata(ctx, namespace, key)
	if object == nil || err != nil {
		return Version{}, err
	}

	return Version{UID: object.UID, ResourceVersion: object.ResourceVersion}, nil
}

// Metadata returns the cached metadata of a Secret or ConfigMap, or nil if it does not exist.
func (r *Reader) Metadata(ctx context.Context, namespace string, key machineconfig.ObjectKey) (*metav1.PartialObjectMetadata, error) {
	object := &metav1.PartialObjectMetadata{}
	object.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(key.Kind))

	if err := r.metadata.Get(ctx, client.ObjectKey{Namespace: namespace, Name: key.Name}, object); err != nil {
		return nil, client.IgnoreNotFound(fmt.Errorf("%s %s: metadata: %w", key.Kind, key.Name, err))
	}

	return object, nil
}
