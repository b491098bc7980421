// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

const (
	// copiesKey is the only key of the Secret. maxCopiesBytes bounds what its value may unpack to.
	copiesKey      = "patches.json.gz"
	maxCopiesBytes = 32 << 20
)

// Copies are a Cluster's promoted patches. They apply while an edit or a deletion waits for an earlier stage.
type Copies struct {
	// Patches are by CopyKey.
	Patches map[string]*bootstrapv1.TalosConfigPatch `json:"patches,omitempty"`

	// Values are those that the patches reference, by ValueKey. The commit that edits a patch may delete them.
	Values map[string][]byte `json:"values,omitempty"`
}

// CopyKey identifies one state of a patch.
func CopyKey(name, digest string) string { return name + "@" + digest }

// ValueKey identifies a key of a Secret or ConfigMap.
func ValueKey(source machineconfigv1alpha1.Source) string {
	return source.Kind + "/" + source.Name + "/" + source.Key
}

// CopiesName returns the name of the Secret with a Cluster's Copies.
func CopiesName(cluster string) string { return cluster + "-promoted-patches" }

// CopiesIn decodes a Secret. An empty or damaged one has none, and the render then reports what is lost.
func CopiesIn(secret *corev1.Secret) (copies Copies) {
	unpacked, err := gzip.NewReader(bytes.NewReader(secret.Data[copiesKey]))
	if err != nil || json.NewDecoder(io.LimitReader(unpacked, maxCopiesBytes)).Decode(&copies) != nil {
		return Copies{}
	}

	return copies
}

// Store encodes the copies into a Secret.
func (c Copies) Store(secret *corev1.Secret) error {
	var packed bytes.Buffer

	writer := gzip.NewWriter(&packed)
	err := errors.Join(json.NewEncoder(writer).Encode(c), writer.Close())
	secret.Data = map[string][]byte{copiesKey: packed.Bytes()}

	return err
}
