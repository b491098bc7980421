// SPDX-License-Identifier: Apache-2.0

// Package launch is the startup code that the managers share: flags, logging, waiting for CRDs, clients, trimmed
// caches, health and diagnostics endpoints, and leader election.
package launch
