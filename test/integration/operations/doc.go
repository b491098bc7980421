// SPDX-License-Identifier: Apache-2.0

// Package operations tests the managers as operators run them: as separate processes, with exactly the RBAC permissions of their manifests,
// against a real API server with audit logging. The scenarios cover what the control-plane manager does to machines. It has only tests.
package operations
