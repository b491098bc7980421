// SPDX-License-Identifier: Apache-2.0

// Package certmanager simulates cert-manager in a test management cluster. It issues Certificates of self-signed Issuers, and injects their
// CA into the webhook configurations and CRDs annotated with cert-manager.io/inject-ca-from. Its CRDs have only the fields that provider
// installations and clusterctl's cert-manager check use, and reject all others.
//
// It follows the documentation of cert-manager 1.x: a self-signed certificate is its own ca.crt, a missing or mismatched Secret is
// reissued, and the Secret remains when the Certificate is deleted.
//
// It is not pure, and only packages under test/ may import it.
package certmanager
