// SPDX-License-Identifier: Apache-2.0

// Package permissions compares a manager's RBAC permissions with its API requests to find missing and unused permissions.
//
// It is not pure, and only packages under test/ may import it.
package permissions
