// SPDX-License-Identifier: Apache-2.0

// Package merge merges Talos documents with Talos' strategic merge rules, without the data loss of machinery's own
// merge, and can report for every leaf what a patch did to it.
//
// # Rules
//
// A document is found by kind and name; a document that does not exist is appended. Fields of a struct merge one by
// one, maps key by key, lists append, except where Talos' `merge:"replace"` tag replaces them. Lists with a rule of
// their own in Talos (legacy interfaces and vlans, admission plugins, extension config files, image verification rules)
// merge by Talos' key.
//
// Merging depends on a field's presence in the patch. An absent field is kept, and a present field is set, even to its
// zero value ("accept", "none", 0, ""). Atomic values (a URL, a size, a CEL expression) are replaced as a whole.
// Machinery tests for non-zero Go values instead, so it erases disk selectors and sizes, ignores explicit zeros, and
// mixes the parts of two URLs. See docs/upstream.md.
//
// Where Talos' rule would lead to a config that Talos rejects, there are
// three deviations:
//   - a HostnameConfig patch that sets only `hostname` clears `auto`, one that
//     sets only `auto` (other than off) clears `hostname`;
//   - a legacy inline manifest whose name exists replaces that manifest;
//   - inside free-form values (kubelet config and the like) a scalar replaces a
//     scalar of any type.
//
// As in Talos, a YAML or JSON null leaves a field unchanged, and is the empty value in a map entry (`labels: {a: }`
// sets a to ""). Inside free-form values it is a null. In a list of objects it is an error.
//
// # Deletions
//
// `$patch: delete` works in all of Talos' forms, and [Config.Delete] does the same for a JSON pointer. A target that
// does not exist is a no-op; a field that the kind does not have is an error.
//
// The package is pure. It imports machinery's config packages and Ichor's version and suggest. The renderer
// (internal/core/machineconfig) and the command line's `patch` import it.
package merge
