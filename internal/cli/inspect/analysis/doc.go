// SPDX-License-Identifier: Apache-2.0

// Package analysis computes what explain, diff, validate and plan report. It prints nothing, and its results mask
// secrets unless the caller requests them. The result types define the JSON and YAML output of the commands: fields may
// be added, but not renamed or removed.
//
// The CLI's commands and its web UI import it.
package analysis
