// SPDX-License-Identifier: Apache-2.0

// Package folder runs the commands that write a cluster into a new folder: init, adopt and export. It does the I/O for
// packages scaffold, adopt and export, which compute the content.
//
// Only the CLI imports it.
package folder
