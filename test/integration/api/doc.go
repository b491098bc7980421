// SPDX-License-Identifier: Apache-2.0

// Package api tests Ichor's kinds on a real API server: it accepts the CRDs and the manifests in examples/, and rejects invalid objects
// with helpful messages.
package api
