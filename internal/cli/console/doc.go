// SPDX-License-Identifier: Apache-2.0

// Package console has what the commands share to talk to the user: output formats, messages, prompts, and the errors
// that select an exit status. Any other error is a usage error or unreadable input.
//
// Only the CLI imports it.
package console
