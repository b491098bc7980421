// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"fmt"
	"regexp"
	"strings"

	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

// inDocument matches the beginning of a path within a Talos document.
var inDocument = regexp.MustCompile(`^spec\.documents\[\d+\]\.`)

// mayBePassword reports whether an unknown key or value at a path is in a document that can hold credentials.
func mayBePassword(object map[string]any, path string) bool {
	document := inDocument.FindString(path)

	return document != "" && path != document+"kind" && merge.CanHoldCredentials(stringAt(object, document+"kind"))
}

// unknownFinding reports an unknown field. It omits a name that may be a password.
func unknownFinding(root *structuralschema.Structural, object map[string]any, path string) Finding {
	message, near := unknownField(root, path)
	if near || !mayBePassword(object, path) {
		return Finding{Field: path, Message: message}
	}

	return Finding{Field: knownPart(root, path), Message: message, Unnamed: path}
}

// knownPart returns a path up to its first unknown field, whose name may contain dots.
func knownPart(root *structuralschema.Structural, path string) string {
	names := strings.Split(path, ".")
	known := 1

	for known < len(names)-1 {
		if parent, _ := parentSchema(root, strings.Join(names[:known+1], ".")+".any"); parent == nil {
			break
		}

		known++
	}

	return strings.Join(names[:known], ".")
}

// isNearSupported reports whether a value is close to one of those that the error lists in quotes.
func isNearSupported(err *field.Error) bool {
	_, listed, _ := strings.Cut(err.Detail, `"`)

	return suggest.Nearest(fmt.Sprint(err.BadValue), strings.Split(strings.TrimSuffix(listed, `"`), `", "`)) != ""
}
