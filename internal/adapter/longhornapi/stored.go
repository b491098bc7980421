// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// encryptedPrefix starts every value that the API server has encrypted at rest.
const encryptedPrefix = "k8s:enc:"

// IsVolumeKey reports whether an etcd key holds a volume, or an object that locates a volume's data.
func IsVolumeKey(key string) bool {
	return slices.Contains([]string{"volumes", "replicas", "engines", "shards", "shardgroups"}, resourceOfKey(key))
}

// resourceOfKey parses the key of a custom resource, which is PREFIX/GROUP/RESOURCE/NAMESPACE/NAME.
func resourceOfKey(key string) string {
	_, rest, _ := strings.Cut(key, "/"+groupVersion.Group+"/")
	resource, _, _ := strings.Cut(rest, "/")

	return resource
}

// StoredState decodes the values of etcd keys for which IsVolumeKey is true. The state has no nodes.
func StoredState(values map[string][]byte) (*longhorn.State, error) {
	objects := &longhorn.Objects{}

	collections := map[string]collection{}
	for _, k := range kinds(objects) {
		if k.Group == groupVersion.Group {
			collections[k.resource()] = k.items
		}
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		var typeMeta metav1.TypeMeta

		decode := func(into any) error { return json.Unmarshal(values[key], into) }

		switch {
		case bytes.HasPrefix(values[key], []byte(encryptedPrefix)):
			return nil, fmt.Errorf("%s is encrypted", key)
		case decode(&typeMeta) != nil:
			return nil, fmt.Errorf("%s is not stored as JSON", key)
		case typeMeta.APIVersion != groupVersion.String():
			return nil, fmt.Errorf("%s has API version %s instead of %s", key, typeMeta.APIVersion, groupVersion)
		}

		if err := collections[resourceOfKey(key)].add(decode); err != nil {
			return nil, fmt.Errorf("decode %s: %w", key, err)
		}
	}

	return longhorn.NewState(objects), nil
}
