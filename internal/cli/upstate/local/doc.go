// SPDX-License-Identifier: Apache-2.0

// Package local keeps a management cluster's state on the user's computer, and runs it from the installed components.
//
// It is not pure, and only the CLI imports it.
package local
