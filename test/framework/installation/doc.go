// SPDX-License-Identifier: Apache-2.0

// Package installation installs Ichor's providers in a test management cluster. It applies the parts of
// config/PROVIDER/default that work without pods, adds clusterctl's labels, and runs a
// manager in-process with only those RBAC permissions. It replaces cert-manager and the webhook Service by issuing the
// certificate, injecting the CA and routing webhooks to the manager.
//
// It is not pure, and only packages under test/ may import it.
package installation
