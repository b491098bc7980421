// SPDX-License-Identifier: Apache-2.0

// Package setup builds the control-plane manager from its flags. Tests and benchmarks use its production caches.
package setup
