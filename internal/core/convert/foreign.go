// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// describeDeniedKind returns the reason and remedy if patches cannot contain the kind, or "".
func describeDeniedKind(kind string) string {
	row, ok := machineconfigv1alpha1.Denied(kind)
	if !ok {
		return ""
	}

	return fmt.Sprintf("%s: remove the document; instead: %s", row.Reason, row.Instead)
}

// describeForeign describes input that is not a Talos document. It returns "" if the input may be one.
func describeForeign(root *yaml.Node) string {
	switch root.Kind { //nolint:exhaustive // Aliases have been expanded.
	case yaml.SequenceNode:
		return describeForeignList(root)
	case yaml.ScalarNode:
		if strings.HasPrefix(root.Value, "NODE ") {
			return "is a table from talosctl get: run talosctl get machineconfig -o yaml, and convert its output"
		}

		return "want a Talos document, which is a map, and found a string"
	}

	if reason := describeEncrypted(root); reason != "" {
		return reason
	}

	kind, apiVersion := scalarField(root, "kind"), scalarField(root, "apiVersion")
	if kind == "" && apiVersion == "" {
		return describeForeignFile(root)
	}

	return describeForeignObject(root, kind, apiVersion)
}

// describeForeignObject describes a Kubernetes-style object, or returns "".
func describeForeignObject(root *yaml.Node, kind, apiVersion string) string {
	group, _, grouped := strings.Cut(apiVersion, "/")

	switch {
	case grouped && group == bootstrapv1.GroupVersion.Group && kind == "TalosConfigPatch":
		return "is already a TalosConfigPatch: apply it as it is, and check it with validate"
	case apiVersion == "" && slices.Contains([]string{"Cluster", "ControlPlane", "Workers", "Machine"}, kind):
		return "is part of an Omni cluster template: convert the Talos documents under patches (each inline block or file) instead"
	case apiVersion == "v1" && kind == "Config":
		return "is a kubeconfig: convert accepts Talos documents"
	case grouped || apiVersion == "v1" || isManifest(root, kind):
		return fmt.Sprintf("is a Kubernetes manifest (%s): convert accepts Talos documents; to have Talos create it, give it as the content of "+
			"cluster.inlineManifests or of a KubeInlineManifestConfig", strings.TrimSpace(apiVersion+" "+kind))
	default:
		return ""
	}
}

// isManifest reports whether a document is a Kubernetes object. Metadata alone is no proof: RAIDArrayConfig has it.
func isManifest(root *yaml.Node, kind string) bool {
	return kind != "" && has(root, "metadata") && !slices.Contains(version.Kinds(), kind)
}

func has(root *yaml.Node, keys ...string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { _, value := yamlsyntax.Child(root, key); return value == nil })
}

// describeForeignFile describes a Talos-related file that is not a machine config, or returns "".
func describeForeignFile(root *yaml.Node) string {
	switch {
	case has(root, "context", "contexts"):
		return "is a talosconfig, the client's own configuration: convert accepts machine configs and patches"
	case has(root, "certs", "secrets"):
		return "is a secrets bundle, which no patch can hold: keep it in the Secret that TalosClusterConfig.spec.secretsRef names"
	case has(root, "clusterName", "nodes"):
		return "is the configuration of a machine config generator: convert its output instead, or adopt the running cluster with clusterctl ichor adopt"
	case has(root, "customization"), has(root, "overlay"):
		return "is an Image Factory schematic, which belongs in spec.talos.schematic of the TalosClusterConfig: write officialExtensions as extensions, " +
			"and keep extraKernelArgs and overlay; if it has other fields or an overlay option that is not a string, " +
			"upload it to the factory and set spec.talos.schematicID to its ID"
	case resourceType(root) != "":
		return fmt.Sprintf("is a Talos resource of type %s without a machine config: run talosctl get machineconfig -o yaml, and convert its output", resourceType(root))
	case has(root, "op", "path"):
		return "is one operation of a JSON patch (RFC 6902): put a dash before it, because a patch is a list"
	default:
		return describeWrapper(root)
	}
}

// wrappers are the fields of other providers and tools in which patches are wrapped.
var wrappers = []string{"strategicPatches", "configPatches", "patches"}

// describeWrapper returns a message if a list of strings or JSON patches is under another tool's key, or "". A list of
// Talos documents under such a key gets its advice from hint instead.
func describeWrapper(root *yaml.Node) string {
	for _, key := range wrappers {
		_, list := yamlsyntax.Child(root, key)
		if list == nil || list.Kind != yaml.SequenceNode || len(list.Content) == 0 || wrapsDocuments(list) {
			continue
		}

		return fmt.Sprintf("has the wrapper %s: of another provider or tool: remove it; its content %s", key, describeForeignList(list))
	}

	return ""
}

// describeForeignList describes a top-level list, which is never a valid patch.
func describeForeignList(root *yaml.Node) string {
	switch {
	case IsJSONPatch(root):
		return "is a JSON patch (RFC 6902): convert it by itself, or together with other patches"
	case wrapsDocuments(root):
		return fmt.Sprintf("is a list of %d patches: write each as a separate document, without the dash before it, and a line with \"---\" between two", len(root.Content))
	case len(root.Content) > 0 && root.Content[0].Kind == yaml.ScalarNode:
		return fmt.Sprintf("is a list of %d strings: write the content of each as a separate document, without the dash and the | before it, and a line with \"---\" between two", len(root.Content))
	default:
		return "is a list: want a Talos document, which is a map"
	}
}

// describeEncrypted returns a message if the file has SOPS metadata, or "".
func describeEncrypted(root *yaml.Node) string {
	if metadata := yamlsyntax.Find(root, "/sops"); metadata == nil || metadata.Kind != yaml.MappingNode {
		return ""
	}

	return "is encrypted with SOPS: decrypt it first, and convert the output (sops --decrypt FILE | clusterctl ichor convert -f - ...); " +
		"credentials in it then move to the Secret that --secrets-file writes"
}

// hint returns advice to append to a merge error about a misplaced field or a missing kind.
//
//nolint:gocyclo // One case for each mistake.
func hint(root *yaml.Node, id merge.ID, detail *merge.Error) string {
	pointer := detail.FullPointer()

	if pointer == "" && detail.ID.Kind != "" && (has(root, "machine") || has(root, "cluster")) {
		return "; machine: and cluster: are the legacy document, so remove apiVersion and kind"
	}

	if (pointer == "/metadata" || pointer == "/spec") && slices.Contains(version.Kinds(), id.Kind) {
		return "; a Talos document has no metadata: and spec:, unlike a Kubernetes object: write name: and the fields at the top level, next to kind:"
	}

	if found := yamlsyntax.Find(root, pointer); found != nil && found.Kind == yaml.SequenceNode {
		if form := mapForms[path.Base(pointer)]; form != "" {
			return "; write it as " + form
		}
	}

	if unknown, ok := errors.AsType[*merge.UnknownFieldError](detail.Err); ok && unknown.Suggestion == "" && pointer != "" {
		return fieldHint(id, merge.PointerTokens(pointer))
	}

	if pointer != "" || detail.ID.Kind != "" || root.Kind != yaml.MappingNode || scalarField(root, "apiVersion") != "" {
		return ""
	}

	for i := 0; i+1 < len(root.Content); i += 2 {
		key := root.Content[i].Value

		switch near := suggest.Nearest(key, legacyKeys); {
		case near != "":
			return fmt.Sprintf("; did you mean %s: instead of %s:?", near, key)
		case wrapsDocuments(root.Content[i+1]):
			return fmt.Sprintf("; what is below %s: belongs at the top of the file: remove %s:, and put a line with \"---\" between documents", key, key)
		case documentFields(merge.LegacyKind, "machine").has(key):
			return fmt.Sprintf("; %s: belongs below machine:", key)
		case documentFields(merge.LegacyKind, "cluster").has(key):
			return fmt.Sprintf("; %s: belongs below cluster:", key)
		}
	}

	return ""
}

// mapForms gives the syntax of map fields that users often write as Kubernetes-style lists.
var mapForms = map[string]string{
	"extraArgs":  `a map of flags without their dashes, such as extraArgs: {rotate-server-certificates: "true"}`,
	"taints":     "a map of keys with value and effect, such as taints: {example.com/dedicated: storage:NoSchedule}",
	"nodeTaints": "a map of keys with value and effect, such as nodeTaints: {example.com/dedicated: storage:NoSchedule}",
	"labels":     "a map, such as labels: {example.com/rack: a1}",
	"nodeLabels": "a map, such as nodeLabels: {example.com/rack: a1}",
	"env":        "a map, such as env: {HTTP_PROXY: http://proxy.example.com:3128}",
}

// wrapsDocuments reports whether the node is a list of documents, as other tools use.
func wrapsDocuments(node *yaml.Node) bool {
	return node.Kind == yaml.SequenceNode && len(node.Content) > 0 && !slices.ContainsFunc(node.Content, func(item *yaml.Node) bool {
		return item.Kind != yaml.MappingNode || documentID(item).Kind == ""
	})
}

// fieldHint suggests where an unknown field belongs: where its legacy namesake has moved to, or one level deeper.
func fieldHint(id merge.ID, tokens []string) string {
	if write := rules.MovedField(id.Kind, tokens); write != "" {
		return "; in this config format it is " + write
	}

	name := tokens[len(tokens)-1]
	siblings := documentFields(id.Kind, tokens[:len(tokens)-1]...).byName

	for _, parent := range slices.Sorted(maps.Keys(siblings)) {
		if fieldsAt(siblings[parent].Type, nil).has(name) {
			return fmt.Sprintf("; %s: belongs below %s:", name, parent)
		}
	}

	return ""
}
