// SPDX-License-Identifier: Apache-2.0

// Package setup builds the bootstrap manager from its flags. Tests and benchmarks use its production caches.
package setup
