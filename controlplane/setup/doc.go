// SPDX-License-Identifier: Apache-2.0

// Package setup builds the control-plane manager from its flags. Tests and benchmarks import it to run with the
// production caches.
package setup
