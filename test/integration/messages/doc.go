// SPDX-License-Identifier: Apache-2.0

// Package messages tests the commands that the messages of the managers and the CLI can print. It reads their source.
package messages
