// SPDX-License-Identifier: Apache-2.0

// Package certmanager simulates cert-manager in a test management cluster. It issues Certificates of self-signed
// Issuers, and injects their CA into the webhook configurations and CRDs annotated with cert-manager.io/inject-ca-from.
// Its CRDs have only the fields that provider installations and clusterctl's cert-manager check use, and reject all
// others.
//
// As in cert-manager 1.x, the Secret remains when the Certificate is deleted. Certificates are never renewed, and get no status.
//
// It is not pure, and only packages under test/ may import it.
package certmanager
