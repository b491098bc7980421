// SPDX-License-Identifier: Apache-2.0

// Package dump reads the input of the storage check: the YAML or JSON output of kubectl get, and Longhorn support
// bundles as folders or zip files.
//
// It decodes one object at a time, so memory use depends on the number of objects and not on the size of the input.
// Input that it cannot read completely is an error, because a missing object could turn a blocked verdict into ok.
//
// Only the CLI imports it.
package dump
