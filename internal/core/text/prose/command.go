// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Command quotes a command of the CLI for a message.
func Command(words ...string) string { return "'clusterctl ichor " + ShellWords(words...) + "'" }

// Talosctl quotes a command for one node. Without the address, it would reach the default nodes of the user's talosconfig.
func Talosctl(address string, words ...string) string {
	return "'talosctl " + ShellWords(words...) + " --nodes " + ShellWord(address) + "'"
}

var (
	quotedCommand   = regexp.MustCompile(`'clusterctl ichor ([^']+)'`)
	talosctlCommand = regexp.MustCompile(`talosctl ([a-z][^']*? --nodes )`)
	kubectlCommand  = regexp.MustCompile(`(: |; |&& )kubectl `)
)

// WithFlags adds flags to each command in a message, and names the binary that works without clusterctl.
func WithFlags(message, flags string) string {
	if flags == "" {
		return message
	}

	return quotedCommand.ReplaceAllString(message, "'clusterctl-ichor $1 "+literal(flags)+"'")
}

// WithCredentials makes the commands of talosctl and kubectl in a message use a workload cluster's files. A message that has commands for
// that cluster names it before the first.
func WithCredentials(message, talosconfig, kubeconfig string) string {
	const cluster = "workload cluster"

	message = talosctlCommand.ReplaceAllString(message, "talosctl --talosconfig "+literal(ShellWord(talosconfig))+" $1")

	before, commands, found := strings.Cut(message, cluster)
	if !found {
		return message
	}

	return before + cluster + kubectlCommand.ReplaceAllString(commands, "${1}kubectl --kubeconfig "+literal(ShellWord(kubeconfig))+" ")
}

func literal(replacement string) string { return strings.ReplaceAll(replacement, "$", "$$") }

var special = regexp.MustCompile(`[^\pL\pN_@%+=:,./-]`)

// ShellWord escapes an argument for a POSIX shell. It adds no quotes, because a message quotes the whole command.
func ShellWord(argument string) string { return special.ReplaceAllString(argument, `\$0`) }

// ShellWords escapes each argument, and joins them.
func ShellWords(arguments ...string) string {
	words := make([]string, len(arguments))
	for i, argument := range arguments {
		words[i] = ShellWord(argument)
	}

	return strings.Join(words, " ")
}

// Patch returns the merge patch that sets a nested field, as a quoted argument for a POSIX shell.
func Patch(value any, path ...string) string {
	for _, key := range slices.Backward(path) {
		value = map[string]any{key: value}
	}

	encoded, _ := json.Marshal(value) // Callers pass plain values.

	return "'" + Printable(strings.ReplaceAll(string(encoded), "'", `\u0027`)) + "'"
}
