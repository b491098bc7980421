// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Revision identifies the cached state of all TalosClusterConfigs, TalosStorages and TalosConfigPatches of a namespace,
// and of the Secrets and ConfigMaps that they refer to. It also returns the keys of those Secrets and ConfigMaps.
func (r *Reader) Revision(ctx context.Context, namespace string) (string, []machineconfig.ObjectKey, error) {
	all, err := r.Settings(ctx, namespace)
	if err != nil {
		return "", nil, err
	}

	return r.RevisionOf(ctx, namespace, all)
}

// RevisionOf is Revision for some settings of a namespace.
func (r *Reader) RevisionOf(ctx context.Context, namespace string, all Settings) (string, []machineconfig.ObjectKey, error) {
	var (
		versions   []string
		referenced []machineconfig.ObjectKey
	)

	for i := range all.ClusterConfigs {
		versions = append(versions, fmt.Sprint(specVersion(&all.ClusterConfigs[i])))

		for _, name := range machineconfig.SecretNames(&all.ClusterConfigs[i]) {
			referenced = append(referenced, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name})
		}
	}

	for i := range all.Storages {
		versions = append(versions, fmt.Sprint(specVersion(&all.Storages[i])))
	}

	for _, patch := range all.Patches {
		versions = append(versions, fmt.Sprint(PatchVersion(patch.Object())))

		for i := range patch.Object().Spec.Documents {
			for _, reference := range patch.Object().Spec.Documents[i].References() {
				referenced = append(referenced, machineconfig.ObjectKey{Kind: reference.Source.Kind, Name: reference.Source.Name})
			}
		}
	}

	for _, key := range referenced {
		version, err := r.Version(ctx, namespace, key)
		if err != nil {
			return "", nil, err
		}

		versions = append(versions, fmt.Sprint(version))
	}

	slices.Sort(versions)
	sum := sha256.Sum256([]byte(strings.Join(versions, "\n")))

	return hex.EncodeToString(sum[:]), referenced, nil
}
