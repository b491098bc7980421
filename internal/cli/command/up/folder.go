// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const (
	kindControlPlane = "TalosControlPlane"
	kindDeployment   = "MachineDeployment"
	kindHost         = infrastructurev1.TalosHostKind
	kindNamespace    = "Namespace"
)

// Folder is the manifests of one cluster.
type Folder struct {
	Path    string
	Set     *manifest.Set
	Cluster *clusterv1.Cluster

	// StateKey is nil unless a file has it.
	StateKey *statekey.Key

	controlPlane *controlplanev1.TalosControlPlane

	// manifests are in the order in which they are applied.
	manifests []object
}

// object is a manifest with its entry in the state.
type object struct {
	local.Entry

	content *unstructured.Unstructured
}

// ClusterOf returns the only Cluster of a folder.
func ClusterOf(path string, set *manifest.Set) (*clusterv1.Cluster, error) {
	if len(set.Clusters) != 1 {
		return nil, fmt.Errorf("folder %s has %d Clusters: specify a folder with exactly one, as init and adopt write it", path, len(set.Clusters))
	}

	return set.Clusters[0], nil
}

// NewFolder checks that a valid set describes one cluster on hosts. Objects from secretsFile are never pruned.
func NewFolder(path, secretsFile string, set *manifest.Set) (*Folder, error) {
	cluster, err := ClusterOf(path, set)
	if err != nil {
		return nil, err
	}

	if cluster.Spec.Topology.IsDefined() || len(set.TalosControlPlanes) != 1 || len(set.TalosHosts) == 0 {
		return nil, fmt.Errorf("folder %s needs one TalosControlPlane and its TalosHosts: for other infrastructure, install Ichor with clusterctl", path)
	}

	f := &Folder{Path: path, Set: set, Cluster: cluster, controlPlane: set.TalosControlPlanes[0]}

	for _, each := range set.All() {
		if err := checkApplicable(each); err != nil {
			return nil, err
		}

		content := each.Unstructured()
		mergeStringData(content)

		entry := local.Entry{Ref: each.Ref, APIVersion: content.GetAPIVersion(), File: each.File, Digest: local.Digest(content)}
		entry.Keep = each.File == secretsFile || each.Kind == kindNamespace || appliedOnce(entry)
		f.manifests = append(f.manifests, object{entry, content})
	}

	slices.SortStableFunc(f.manifests, func(a, b object) int { return cmp.Compare(applyOrder[a.Kind], applyOrder[b.Kind]) })

	f.StateKey, err = StateKeyIn(set, cluster)

	return f, err
}

func checkApplicable(object *manifest.Object) error {
	switch file := manifest.DisplayName(object.File); {
	case object.Encrypted():
		return fmt.Errorf("%s is encrypted and cannot be applied, because %w", file, object.DecryptError)
	case object.GVK.Group == clusterv1.GroupVersion.Group && object.GVK.Version != clusterv1.GroupVersion.Version:
		return fmt.Errorf("%s: %s: apiVersion: a local management cluster serves only %s: write the object in that version", file, object.Ref, clusterv1.GroupVersion)
	default:
		return nil
	}
}

// StateKeyIn returns the Cluster's state key from the manifests, or nil if its Secret is missing or still encrypted.
func StateKeyIn(set *manifest.Set, cluster *clusterv1.Cluster) (*statekey.Key, error) {
	for _, each := range set.All() {
		if each.Ref != (manifest.Ref{Kind: machineconfig.KindSecret, Namespace: cluster.Namespace, Name: statekey.Name(cluster.Name)}) || each.Encrypted() {
			continue
		}

		content := each.Unstructured()
		secret := &corev1.Secret{}
		mergeStringData(content)
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(content.Object, secret) // FromSecret reports what is then missing.

		key, err := statekey.FromSecret(secret)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", each.File, err)
		}

		return key, nil
	}

	return nil, nil
}

// applyOrder has the Cluster before the hosts, because local.Record.Created depends on that.
var applyOrder = map[string]int{kindNamespace: -2, machineconfig.KindCluster: -1}

func (f *Folder) adopted() bool { return f.controlPlane.Spec.Origin == controlplanev1.OriginAdopted }

// hasControlPlaneMachines reports whether the folder still has the control-plane Machines that adopt wrote.
func (f *Folder) hasControlPlaneMachines() bool {
	return slices.ContainsFunc(f.Set.Machines, util.IsControlPlaneMachine)
}

func (f *Folder) hasSecretsBundle() bool {
	name := secrets.BundleName(f.Cluster.Name)

	for _, config := range f.Set.TalosClusterConfigs {
		if config.Spec.SecretsRef != nil {
			name = config.Spec.SecretsRef.Name
		}
	}

	return slices.ContainsFunc(f.Set.Secrets, func(secret *corev1.Secret) bool { return secret.Name == name })
}

// appliedOnce reports whether an object is from adopt's file of control-plane Machines, which is applied only once.
func appliedOnce(entry local.Entry) bool {
	return filepath.Base(entry.File) == adopt.ControlPlaneMachinesFile
}

// mergeStringData moves a Secret's stringData into data, because server-side apply cannot remove a stringData key.
func mergeStringData(content *unstructured.Unstructured) {
	values, _, _ := unstructured.NestedStringMap(content.Object, "stringData")
	delete(content.Object, "stringData")

	for key, value := range values {
		_ = unstructured.SetNestedField(content.Object, base64.StdEncoding.EncodeToString([]byte(value)), "data", key) // The Secret is valid.
	}
}

// contains reports whether a stored value has everything that a manifest specifies. The API server drops nulls.
func contains(stored, specified any) bool {
	switch specified := specified.(type) {
	case nil:
		return true
	case map[string]any:
		fields, _ := stored.(map[string]any)

		for key, value := range specified {
			if !contains(fields[key], value) {
				return false
			}
		}

		return true
	case []any:
		items, _ := stored.([]any)

		return slices.EqualFunc(items, specified, contains)
	default:
		return reflect.DeepEqual(stored, specified)
	}
}
