// SPDX-License-Identifier: Apache-2.0

// Package credential recognizes credentials by their names, in any text. It is pure.
package credential
