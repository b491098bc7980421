// SPDX-License-Identifier: Apache-2.0

// Command codegen generates the typed Talos documents in api/machineconfig/v1alpha1, the version tables in
// internal/core/version, and the API reference in docs/reference from the source of Talos machinery. Run it from
// anywhere in the repository:
//
//	go run ./internal/codegen
//
// Each step is a package: load reads machinery, history reads its older minor versions, model applies the decisions in
// tables, and emit renders Go source. The output is deterministic and is never edited; controller-gen adds the DeepCopy
// methods. After a machinery upgrade, a new kind, special type or field format stops the generator with an error that
// names the decision to make.
package main
