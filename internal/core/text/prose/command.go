// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"regexp"
	"strings"
)

// Command quotes a command of the CLI for a message.
func Command(words ...string) string { return "'clusterctl ichor " + strings.Join(words, " ") + "'" }

var quotedCommand = regexp.MustCompile(`'clusterctl ichor ([^']+)'`)

// WithFlags adds flags to each command in a message, and names the binary that works without clusterctl.
func WithFlags(message, flags string) string {
	return quotedCommand.ReplaceAllString(message, "'clusterctl-ichor $1 "+strings.ReplaceAll(flags, "$", "$$")+"'")
}
