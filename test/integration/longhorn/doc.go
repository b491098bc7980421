// SPDX-License-Identifier: Apache-2.0

// Package longhorn tests the Longhorn adapter against a real API server and the simulated Longhorn.
//
// Set ICHOR_LONGHORN_CRDS to a directory with the CRDs from Longhorn's deploy/longhorn.yaml to run the tests against those too.
package longhorn
