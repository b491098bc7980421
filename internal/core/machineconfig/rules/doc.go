// SPDX-License-Identifier: Apache-2.0

// Package rules validates Talos machine configs and patches. It runs Talos' own validation and adds rules for configs
// that Talos accepts but a node cannot run.
//
// To add a rule, give it an ID and a severity in catalog.go, write a function that returns Findings, call it from
// check.go (merged configs) or patch.go (single patches), and describe it in docs/validation.md. A rule that rejects
// what a released version accepted must use SeverityNewError. Most rules are tested through machineconfig.Render.
//
// The package is pure. The renderer and the CLI import it.
package rules
