// SPDX-License-Identifier: Apache-2.0

// Package expression parses the CEL expressions of Talos configs in bounded time and memory. Talos sets no bounds, and
// a few hundred characters can keep its type checker busy for a minute. A controller that reads user input cannot
// afford that.
//
// The package is pure. The renderer, storage and validation import it.
package expression
