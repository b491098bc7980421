// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bufio"
	"cmp"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
)

// Longhorn's support bundles are written by github.com/rancher/support-bundle-kit, in pkg/manager. Their layout is:
//
//	bundleGenerationError.log
//	metadata.yaml
//	logs/
//	nodes/
//	yamls/cluster/[GROUP/]VERSION/RESOURCE.yaml
//	yamls/namespaced/NAMESPACE/[GROUP/]VERSION/RESOURCE.yaml
const (
	bundleErrorLog = "bundleGenerationError.log"
	bundleObjects  = "yamls"
	bundlePods     = "pods.yaml"
)

var (
	bundleExtras = []string{"metadata.yaml", "logs", "nodes"}
	resourceFile = regexp.MustCompile(`(^|/)yamls/(cluster|namespaced)/.+/[a-z0-9-]+\.yaml$`)

	// resourcePath matches the file or the API path of a Longhorn resource or a cluster-scoped core resource.
	resourcePath = regexp.MustCompile(`/(?:longhorn\.io/\w+(?:/namespaces/[^/]+)?|api/v1|cluster/v1)/(\w+)(?:\.yaml|:)`)
)

// isBundleExtra reports whether name is a part of a support bundle that holds no Kubernetes objects.
func (f *folder) isBundleExtra(name string) bool {
	if !slices.Contains(bundleExtras, path.Base(name)) {
		return false
	}

	_, err := fs.Stat(f, path.Join(path.Dir(name), bundleObjects))

	return err == nil
}

// usedResource returns the name of the API resource whose path appears in s, or "" if no storage check reads it.
func usedResource(s string) string {
	if match := resourcePath.FindStringSubmatch(s); match != nil && longhornapi.UsesResource(match[1]) {
		return match[1]
	}

	return ""
}

func isUnusedResource(name string) bool {
	return resourceFile.MatchString(name) && usedResource(name) == "" && path.Base(name) != bundlePods
}

// readErrorLog records a resource that the support bundle failed to collect, which would otherwise look empty.
func (l *loader) readErrorLog(log io.Reader) error {
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, maxObjectSize)

	for lines.Scan() {
		l.uncollected = cmp.Or(l.uncollected, usedResource(lines.Text()))
	}

	return lines.Err()
}

// clearNulls resets fields with the string "null", which a support bundle writes for both an empty string and null. It
// runs on all input, as a bundle's files have no mark of their origin. List items stay: they are non-empty tags.
func clearNulls(value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			if field == "null" {
				value[key] = nil
			}

			clearNulls(field)
		}
	case []any:
		for _, element := range value {
			clearNulls(element)
		}
	}
}
