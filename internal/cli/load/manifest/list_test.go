// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
)

func TestConcatenatedListsAreReadOrAMissingSeparatorIsReported(t *testing.T) {
	t.Parallel()

	const (
		item     = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "%s"}}`
		yamlList = "apiVersion: v1\nitems:\n- " + item + "\nkind: List\n"
		jsonList = `{"apiVersion": "v1", "items": [` + item + `], "kind": "List"}` + "\n"
		typed    = `{"apiVersion": "v1", "items": [{"metadata": {"name": "%s"}}], "kind": "SecretList"}` + "\n"
		object   = "apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\n"
	)

	for name, test := range map[string]struct{ content, wantErr string }{
		"separated":      {content: yamlList + "---\n" + yamlList},
		"JSON":           {content: jsonList + jsonList},
		"JSON then YAML": {content: jsonList + yamlList},
		"typed lists":    {content: typed + typed},
		"YAML":           {yamlList + yamlList, `-:5: document 0: another object or list starts here and repeats apiVersion, items, kind: separate them with a "---" line`},
		"objects":        {object + object, `-:4: document 0: another object or list starts here and repeats apiVersion, kind, metadata`},
		"YAML then JSON": {yamlList + jsonList, "not valid YAML or JSON"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			set, err := Load(Files{Names: []string{Stdin}, Stdin: strings.NewReader(fmt.Sprintf(test.content, "a", "b"))}, "default", admission.Embedded())
			if test.wantErr != "" {
				g.Expect(err).To(MatchError(ContainSubstring(test.wantErr)), name)

				return
			}

			g.Expect(err).NotTo(HaveOccurred(), name)
			g.Expect(set.Secrets).To(HaveLen(2), name)
		})
	}
}
