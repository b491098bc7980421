// SPDX-License-Identifier: Apache-2.0

// Package admission tests the schemas and webhooks of both providers on a real API server, with the webhook
// configurations and RBAC permissions that kustomize builds from config/bootstrap/default and
// config/controlplane/default.
//
// A test that verifies a rule of Cluster API's contract names it as "contract: ...".
package admission
