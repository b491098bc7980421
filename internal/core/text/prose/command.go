// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"regexp"
	"slices"
	"strings"
)

// Command quotes a command of the CLI for a message. Pass that through ForCluster or WithFlags before a user sees it.
func Command(words ...string) string { return "'clusterctl ichor " + ShellWords(words...) + "'" }

// Talosctl quotes a command for one node. Without the address, it would reach the talosconfig's default nodes.
func Talosctl(address string, words ...string) string {
	return "'talosctl " + ShellWords(words...) + " " + ShellWords("--nodes", address) + "'"
}

var (
	quotedCommand   = regexp.MustCompile(`'clusterctl ichor ` + shellWord + `(?: ` + shellWord + `)*'`)
	anyWord         = regexp.MustCompile(shellWord)
	talosctlCommand = regexp.MustCompile(`talosctl ([a-z](?:\\.|[^'])*? --nodes )`)
	kubectlCommand  = regexp.MustCompile(`(: |; |&& )kubectl `)
)

// ForCluster makes each Command in a message name its namespace, and its Cluster if that is known. It is idempotent.
func ForCluster(message, namespace, cluster string) string {
	var flags []string

	if namespace != "" {
		flags = append(flags, "--namespace", namespace)
	}

	if cluster != "" {
		flags = append(flags, "--cluster", cluster)
	}

	return setFlags(message, "clusterctl ichor", flags)
}

// PlanOf quotes the command that shows the plan of one Cluster, or a row for each of several.
func PlanOf(namespace string, clusters ...string) string {
	if len(clusters) == 1 {
		return ForCluster(Command("plan"), namespace, clusters[0])
	}

	return ForCluster(Command("plan"), namespace, "")
}

// WithFlags sets flags, given as pairs of a name and a value, in each Command of a message. It also replaces
// "clusterctl ichor" with clusterctl-ichor, which works without clusterctl.
func WithFlags(message string, flags ...string) string {
	return setFlags(message, "clusterctl-ichor", flags)
}

// supersedes has the flags that another one makes obsolete. A folder has one Cluster.
var supersedes = map[string][]string{"--namespace": {"-n"}, "--dir": {"-n", "--namespace", "--cluster"}}

func setFlags(message, binary string, flags []string) string {
	if len(flags) == 0 || !strings.Contains(message, "'clusterctl ichor ") {
		return message
	}

	return quotedCommand.ReplaceAllStringFunc(message, func(command string) string {
		words := anyWord.FindAllString(command[len("'clusterctl ichor "):len(command)-1], -1)

		for flag := range slices.Chunk(flags, 2) {
			for _, name := range append([]string{flag[0]}, supersedes[flag[0]]...) {
				if i := slices.Index(words, name); i >= 0 {
					words = slices.Delete(words, i, min(i+2, len(words)))
				}
			}
		}

		return "'" + binary + " " + strings.Join(words, " ") + " " + ShellWords(flags...) + "'"
	})
}

// WithCredentials adds --talosconfig to the talosctl commands in a message, and --kubeconfig to the kubectl commands
// that follow the words "workload cluster". Earlier kubectl commands are for the management cluster.
func WithCredentials(message, talosconfig, kubeconfig string) string {
	const cluster = "workload cluster"

	message = talosctlCommand.ReplaceAllString(message, escapeReplacement(ShellWords("talosctl", "--talosconfig", talosconfig))+" $1")

	before, commands, found := strings.Cut(message, cluster)
	if !found {
		return message
	}

	return before + cluster + kubectlCommand.ReplaceAllString(commands, "${1}"+escapeReplacement(ShellWords("kubectl", "--kubeconfig", kubeconfig))+" ")
}

func escapeReplacement(replacement string) string { return strings.ReplaceAll(replacement, "$", "$$") }

// acceptCommand begins the quoted command that gives a consent.
const acceptCommand = "'clusterctl ichor accept "
