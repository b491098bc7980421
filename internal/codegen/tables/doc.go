// SPDX-License-Identifier: Apache-2.0

// Package tables holds the decisions behind the typed Talos documents: the supported kinds, the substitutes for Go
// types with a custom encoding, and the rejected fields with their messages.
//
// Rows use the names from machinery's source. A row that matches nothing fails the generator, so a machinery upgrade
// reveals obsolete rows.
//
// To support a kind, add a row with a description and run make generate. Errors name any field that needs a
// substitution, rejection or override. Package acceptance picks up the kind automatically.
//
// It is pure. Only internal/codegen may import it.
package tables
