// SPDX-License-Identifier: Apache-2.0

// Package factorysim serves the schematic API of an Image Factory on loopback. It builds no images.
//
// Source: Image Factory, internal/frontend/http/{configuration,meta}.go. Only tests may import it.
package factorysim

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"
)

// Factory is a running server.
type Factory struct {
	URL string

	mu         sync.Mutex
	owner      string
	schematics map[string]bool
}

// received holds those fields of a submitted Image Factory schematic that the tests use.
type received struct {
	Owner         string         `yaml:"owner,omitempty"`
	Overlay       map[string]any `yaml:"overlay,omitempty"`
	Customization struct {
		ExtraKernelArgs  []string            `yaml:"extraKernelArgs,omitempty"`
		SystemExtensions map[string][]string `yaml:"systemExtensions,omitempty"`
	} `yaml:"customization"`
}

// Start serves a factory until the test ends. It offers the same extensions for every Talos version.
func Start(t testing.TB, extensions ...string) *Factory {
	f := &Factory{schematics: map[string]bool{}}
	mux := http.NewServeMux()

	mux.HandleFunc("POST /schematics", f.create)
	mux.HandleFunc("GET /version/{version}/extensions/official", func(w http.ResponseWriter, _ *http.Request) {
		official := []map[string]string{}
		for _, name := range extensions {
			official = append(official, map[string]string{"name": name, "ref": "ghcr.io/" + name + ":v1.0.0"})
		}

		_ = json.NewEncoder(w).Encode(official) // The client reports a broken response.
	})

	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	f.URL = server.URL

	return f
}

// create registers a schematic. It does not check the names of extensions, and derives the ID from its own encoding.
func (f *Factory) create(w http.ResponseWriter, request *http.Request) {
	var schematic received

	decoder := yaml.NewDecoder(request.Body)
	decoder.KnownFields(true)

	if err := decoder.Decode(&schematic); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)

		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	schematic.Owner = f.owner
	canonical, _ := yaml.Marshal(schematic) // It was just decoded.
	id := fmt.Sprintf("%x", sha256.Sum256(canonical))
	f.schematics[id] = true

	w.WriteHeader(http.StatusCreated)
	_ = json.NewEncoder(w).Encode(map[string]string{"id": id, "schematic": string(canonical)}) // As above.
}

// AuthenticateAs makes the factory add an owner to each schematic, like a factory that requires authentication.
func (f *Factory) AuthenticateAs(owner string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.owner = owner
}

// Has reports whether a schematic has been registered.
func (f *Factory) Has(id string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.schematics[id]
}
