// SPDX-License-Identifier: Apache-2.0

// Package crd carries the bootstrap provider's CustomResourceDefinitions, so that programs can check manifests as the
// API server does, without one. It is data: it imports nothing, and the command line imports it.
package crd

import (
	"embed"
	"io/fs"
)

//go:embed bases/*.yaml
var bases embed.FS

// Bases holds one CustomResourceDefinition in each file under "bases", in YAML.
func Bases() fs.FS { return bases }

//go:embed descriptions.json
var descriptions []byte

// Descriptions holds the field descriptions that a CRD has no room for, as a JSON object by kind and path. In a path, *
// stands for the items of a list or the values of a map.
func Descriptions() []byte { return descriptions }
