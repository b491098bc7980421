// SPDX-License-Identifier: Apache-2.0

// Package admission validates Ichor objects offline, as the API server does on creation: unknown fields, types,
// patterns, limits, list keys and CEL rules from the CRDs. Messages name fields, but no value that could be secret.
//
// The CLI imports it. It uses the API server's own libraries for custom resources.
package admission
