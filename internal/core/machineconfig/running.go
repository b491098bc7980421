// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/container"

	"github.com/maesh-dev/ichor/internal/core/text/memo"
)

// RunningCache holds the decoded documents of the configs that nodes run. They hold secrets.
type RunningCache = memo.Cache[[]config.Document]

// NewRunningCache returns an empty RunningCache.
func NewRunningCache() *RunningCache { return memo.New[[]config.Document](memo.Documents) }

// LoadRunning decodes a node's config. cache may be nil. Callers must not modify the documents.
func LoadRunning(running []byte, cache *RunningCache) (machineryconfig.Provider, error) {
	documents, err := memo.ParseStream(cache, running, loadDocuments)
	if err != nil {
		return nil, err
	}

	// Documents that were decoded one by one may still conflict.
	return container.New(documents...)
}

// runningDocuments decodes the node's config. It returns nil if that is empty or has a kind that this release lacks.
func (in *Input) runningDocuments() []config.Document {
	if len(in.Running) == 0 {
		return nil
	}

	provider, err := LoadRunning(in.Running, in.RunningCache)
	if err != nil {
		return nil
	}

	return provider.Documents()
}

func loadDocuments(source []byte) ([]config.Document, error) {
	provider, err := configloader.NewFromBytes(source)
	if err != nil {
		return nil, err
	}

	return provider.Documents(), nil
}
