// SPDX-License-Identifier: Apache-2.0

// Package dump reads the storage check's input: kubectl get's YAML or JSON, and Longhorn support bundles, even zipped.
//
// It decodes one object at a time, so memory use depends on the number of objects and not on the size of the input.
// Input that it cannot read completely is an error, because a missing object could turn a blocked verdict into ok.
//
// Only the CLI imports it.
package dump
