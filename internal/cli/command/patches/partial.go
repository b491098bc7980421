// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"bytes"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// encodePartial encodes a possibly incomplete config. It omits the unset legacy fields that Talos always writes (token:
// ""), which would clear those fields if the output were later used as a patch.
func encodePartial(merged *merge.Config) ([]byte, error) {
	unset, err := alwaysWritten()
	if err != nil {
		return nil, err
	}

	var out bytes.Buffer

	for _, document := range merged.Documents() {
		data, err := encodeDocument(document)
		if err != nil {
			return nil, err
		}

		if out.Len() > 0 {
			out.WriteString("---\n")
		}

		if _, legacy := document.(*v1alpha1.Config); !legacy {
			out.Write(data)

			continue
		}

		// Comparing whole lines is safe, because the legacy document has only keys at these two depths.
		for line := range strings.Lines(string(data)) {
			if !unset[line] {
				out.WriteString(line)
			}
		}
	}

	return out.Bytes(), nil
}

// alwaysWritten returns the lines that Talos writes for unset legacy fields.
func alwaysWritten() (map[string]bool, error) {
	lines := map[string]bool{}

	for _, document := range []*v1alpha1.Config{{}, {MachineConfig: &v1alpha1.MachineConfig{}, ClusterConfig: &v1alpha1.ClusterConfig{}}} {
		data, err := encodeDocument(document)
		if err != nil {
			return nil, err
		}

		for line := range strings.Lines(string(data)) {
			if _, value, _ := strings.Cut(strings.TrimSpace(line), ": "); value == `""` || value == "[]" || value == "null" {
				lines[line] = true
			}
		}
	}

	return lines, nil
}

func encodeDocument(document config.Document) ([]byte, error) {
	return encoder.NewEncoder(document, encoder.WithComments(encoder.CommentsDisabled)).Encode()
}
