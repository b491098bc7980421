// SPDX-License-Identifier: Apache-2.0

// Package webhook is the validating webhook framework of both providers. It validates objects on create and update,
// tolerates existing errors in unchanged fields, and limits response size and total memory use.
//
// The validation rules are in package validation.
package webhook
