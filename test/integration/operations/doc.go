// SPDX-License-Identifier: Apache-2.0

// Package operations tests the managers as operators run them: as separate processes, with exactly the RBAC permissions
// of their manifests, against a real API server with audit logging. test/scenarios/controlplane covers what the
// control-plane manager does to machines. This package has only tests.
package operations
