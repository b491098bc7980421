// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"go.yaml.in/yaml/v4"
)

// document is one document of a config. Configs share it, so its fields never change.
type document struct {
	kind, name string
	fields     map[string]any

	loading sync.Once
	loaded  config.Document

	respelling sync.Once
	respelled  *document
}

// parseDocuments returns the non-empty documents of a YAML stream.
func parseDocuments(source []byte) ([]*document, error) {
	var documents []*document

	decoder := yaml.NewDecoder(bytes.NewReader(source))

	for {
		var fields map[string]any

		switch err := decoder.Decode(&fields); {
		case errors.Is(err, io.EOF):
			return documents, nil
		case err != nil:
			return nil, err
		case len(fields) > 0:
			kind, _ := fields["kind"].(string)
			name, _ := fields["name"].(string)
			documents = append(documents, &document{kind: cmp.Or(kind, legacyKind), name: name, fields: fields})
		}
	}
}

// load decodes the document once with Talos' machinery. It returns nil if that fails.
func (d *document) load() config.Document {
	d.loading.Do(func() {
		encoded, err := yaml.Marshal(d.fields)
		if err != nil {
			return
		}

		if provider, err := configloader.NewFromBytes(encoded); err == nil {
			d.loaded = provider.Documents()[0]
		}
	})

	return d.loaded
}

// respell returns a document that loads in Talos' own encoding, which has one spelling for each value and omits empty
// lists. It returns the document itself if that encoding fails.
func (d *document) respell() *document {
	d.respelling.Do(func() {
		d.respelled = d

		encoded, err := encoder.NewEncoder(d.load(), encoder.WithComments(encoder.CommentsDisabled)).Encode()
		if err != nil {
			return
		}

		if documents, err := parseDocuments(encoded); err == nil && len(documents) == 1 {
			d.respelled = documents[0]
		}
	})

	return d.respelled
}
