// SPDX-License-Identifier: Apache-2.0

// Package model applies the tables to machinery's Go types and describes every type, field, bound and rule to emit.
//
// It never guesses. An unlisted kind, an unsupported Go type without a row, a row that matches nothing, and a name
// collision are errors. Lookups use machinery's original package, type and field names, never generated ones.
//
// It is pure. Only internal/codegen may import it.
package model
