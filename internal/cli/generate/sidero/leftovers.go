// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/convert"
)

var (
	// oldField matches a field that Ichor's kinds do not have, as a key or in a path.
	oldField = regexp.MustCompile(`(?m)^[^#\n]*?(?:\b(controlPlaneConfig|configPatches|strategicPatches|generateType|infrastructureTemplate)|` +
		`spec[./](talosVersion|rolloutStrategy|machineNamingStrategy|imageFactory))\b`)

	// oldGroup matches an API group that is no annotation's prefix. Other providers share it, so it needs anyOldKind.
	oldGroup   = regexp.MustCompile(`(?m)^[^#\n]*(bootstrap|controlplane)\.cluster\.x-k8s\.io([^/]|/v\d|/[^a-z]|$)`)
	anyOldKind = regexp.MustCompile(`Talos(Config|ControlPlane)|talos(configs|configtemplate|controlplane)`)

	// specPath matches a JSON patch, whose target may be named in another file.
	specPath = regexp.MustCompile(`path"? *: *["']?/spec/`)
)

// EditsOldFields reports whether a patch or a kustomization names a field that only the old kinds have.
func EditsOldFields(data []byte) bool {
	return (oldKindField.Match(data) || specPath.Match(data)) && oldField.Match(data)
}

// Leftovers returns the lines of any text that address the old kinds or their fields.
func Leftovers(document convert.Document) []convert.Fault {
	data := document.Data
	at := func(offset int, message string) convert.Fault {
		line := document.LinesBefore + 1 + bytes.Count(data[:offset], []byte("\n"))

		return convert.Fault{Place: convert.Place{File: document.File, Index: document.Index, Line: line}, Message: message}
	}

	// Skip most files cheaply. "alos" matches both Talos and talos.
	if !bytes.Contains(data, []byte("alos")) && !bytes.Contains(data, []byte("/spec/")) {
		return nil
	}

	if match := oldGroup.FindIndex(data); match != nil && anyOldKind.Match(data) {
		return []convert.Fault{at(match[0], "is not converted, and still addresses the old providers' kinds: rewrite it for Ichor's API groups and fields, "+
			"or convert the manifests that it produces")}
	}

	if !EditsOldFields(data) {
		return nil
	}

	return xslices.Map(oldField.FindAllSubmatchIndex(data, -1), func(match []int) convert.Fault {
		field := string(oldField.Expand(nil, []byte("$1$2"), data, match))

		return at(match[0], "is not converted, because it edits "+field+" of another object: rewrite it for Ichor's fields")
	})
}

// warnOfLeftovers warns about remaining mentions of the old kinds, in the documents that were not converted as a whole.
func (c *conversion) warnOfLeftovers(documents []convert.Document) {
	for i, document := range documents {
		if slices.ContainsFunc(c.objects, func(o *object) bool { return o.position == i && o.isSideroKind() }) {
			continue
		}

		document.Data = c.Documents[i]
		c.Warnings = append(c.Warnings, Leftovers(document)...)
	}
}
