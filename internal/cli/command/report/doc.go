// SPDX-License-Identifier: Apache-2.0

// Package report runs the commands that only print: render, explain, validate, diff, images, plan and version. The
// result types define the JSON and YAML output: fields may be added, but not renamed or removed.
//
// Only the CLI imports it.
package report
