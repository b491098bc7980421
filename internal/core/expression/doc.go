// SPDX-License-Identifier: Apache-2.0

// Package expression parses the CEL expressions of Talos configs in bounded time and memory, as a controller must with
// user input. Talos sets no bounds, and a few hundred characters can keep its type checker busy for a minute.
//
// The package is pure. The renderer, storage and validation import it.
package expression
