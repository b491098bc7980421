// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// copiesKey is the only key of the ConfigMap. Its value is a Copies.
	copiesKey = "patches.json.gz"

	// maxCopiesBytes bounds what a ConfigMap may unpack to, and maxCachedCopies the Clusters whose copies stay parsed.
	maxCopiesBytes  = 32 << 20
	maxCachedCopies = 1024
)

// Copies holds a Cluster's promoted patches by CopyKey. They apply while an edit or a deletion waits for an earlier stage.
type Copies map[string]*bootstrapv1.TalosConfigPatch

// CopyKey identifies one state of a patch.
func CopyKey(name, digest string) string { return name + "@" + digest }

// CopiesName returns the name of the ConfigMap with a Cluster's Copies.
func CopiesName(cluster string) string { return cluster + "-promoted-patches" }

// CopiesIn decodes a ConfigMap. An empty one has none.
func CopiesIn(configMap *corev1.ConfigMap) (Copies, error) {
	copies := Copies{}
	if len(configMap.BinaryData[copiesKey]) == 0 {
		return copies, nil
	}

	unpacked, err := gzip.NewReader(bytes.NewReader(configMap.BinaryData[copiesKey]))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(unpacked, maxCopiesBytes)).Decode(&copies)
	}

	return copies, err
}

// Store encodes the copies into a ConfigMap.
func (c Copies) Store(configMap *corev1.ConfigMap) error {
	var packed bytes.Buffer

	writer := gzip.NewWriter(&packed)
	err := errors.Join(json.NewEncoder(writer).Encode(c), writer.Close())
	configMap.BinaryData = map[string][]byte{copiesKey: packed.Bytes()}

	return err
}

// parsedCopies are the Copies of one version of a ConfigMap. Each is parsed when it is first needed.
type parsedCopies struct {
	version Version
	patches map[string]func() *machineconfig.Patch
}

// HeldCopies returns the copies of the promoted patches that have been edited or deleted since. missing names those
// whose copy is lost.
func (r *Reader) HeldCopies(
	ctx context.Context, cluster *clusterv1.Cluster, promoted *stages.Promoted, live []*machineconfig.Patch,
) (held []*machineconfig.Patch, missing []string, _ error) {
	names := promoted.Held(live)
	if len(names) == 0 {
		return nil, nil, nil
	}

	copies, err := r.parsedCopies(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: CopiesName(cluster.Name)})
	if err != nil {
		return nil, nil, err
	}

	for _, name := range names {
		if parse := copies.patches[CopyKey(name, promoted.Patches[name])]; parse != nil {
			held = append(held, parse())
		} else {
			missing = append(missing, name)
		}
	}

	return held, missing, nil
}

func (r *Reader) parsedCopies(ctx context.Context, key client.ObjectKey) (parsedCopies, error) {
	version, err := r.Version(ctx, key.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindConfigMap, Name: key.Name})
	if cached, found := r.copies.Get(key); err != nil || (found && cached.version == version) {
		return cached, err
	}

	configMap := &corev1.ConfigMap{}
	if err := r.live.Get(ctx, key, configMap); client.IgnoreNotFound(err) != nil {
		return parsedCopies{}, fmt.Errorf("read ConfigMap %s: %w", key.Name, err)
	}

	parsed := parsedCopies{Version{UID: configMap.UID, ResourceVersion: configMap.ResourceVersion}, map[string]func() *machineconfig.Patch{}}

	if copies, err := CopiesIn(configMap); err == nil { // A damaged one counts as lost.
		for name, object := range copies {
			if object != nil {
				parsed.patches[name] = sync.OnceValue(func() *machineconfig.Patch { return machineconfig.ParsePatch(object) })
			}
		}
	}

	r.copies.Add(key, parsed)

	return parsed, nil
}

// observePromoted is Settings.Observe with what has been promoted in the place of the changes that wait.
func (r *Reader) observePromoted(ctx context.Context, all Settings, subject Subject, controlPlanes []machineconfig.Peer) (Observed, error) {
	promoted, fault := stages.Of(subject.Cluster)

	held, missing, err := r.HeldCopies(ctx, subject.Cluster, promoted, all.Patches)
	if len(missing) > 0 {
		fault = fmt.Errorf("ConfigMap %s has lost the promoted state of TalosConfigPatch %s: revert the change of the patch, or let it pass the earlier stage",
			CopiesName(subject.Cluster.Name), prose.Names(missing))
	}

	all.Patches = promoted.Apply(all.Patches, held, subject.TalosConfig.Spec.PatchRefs)
	seen := all.Observe(subject, controlPlanes)
	seen.ClusterConfig = promoted.ClusterConfig(seen.ClusterConfig)

	if fault != nil && seen.fault == nil {
		source := machineconfig.Source{Layer: machineconfig.LayerSystem, Kind: machineconfig.KindCluster, Name: subject.Cluster.Name}
		seen.fault = &machineconfig.Error{Reason: machineconfig.ReasonInvalidReference, Source: source, Err: fault}
	}

	return seen, err
}
