// SPDX-License-Identifier: Apache-2.0

// Package up tests the installed up command on simulated hosts.
package up
