// SPDX-License-Identifier: Apache-2.0

// Package talos is the Talos API adapter. It returns domain types and classified errors.
//
// An unreachable node is unknown and never delays the others. A response is trusted only after the node's identity is
// verified (identity.go), because addresses can move. Each call uses a short-lived certificate with the least
// privileged role that Talos accepts (credentials.go).
//
// It uses gRPC directly, as machinery's client has one error for a wrong CA, an expired certificate and a closed port.
package talos
