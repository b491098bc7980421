// SPDX-License-Identifier: Apache-2.0

package messages_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

// value stands for any part of a message that is computed.
const value = "value"

// quoted stands for a computed argument that package prose quotes.
const quoted = "quoted"

// message is a string of the product, with its constant parts joined.
type message struct {
	place, text string

	// calls are those in the string that build a command.
	calls []call
}

// allMessages reads the source of the managers and the CLI, without the help, whose examples the tests of the docs parse.
func allMessages(g Gomega) (all []message) {
	files := token.NewFileSet()

	for _, root := range []string{"bootstrap", "controlplane", "infrastructure", "internal/adapter", "internal/cli/*/", "internal/controller", "internal/core"} {
		folders, _ := filepath.Glob("../../../" + strings.TrimSuffix(root, "/"))

		for _, folder := range folders {
			g.Expect(filepath.WalkDir(folder, func(name string, _ fs.DirEntry, err error) error {
				isHelp := name == folder
				if err != nil || isHelp || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || noCommands.MatchString(name) {
					return err
				}

				file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
				ast.Inspect(file, func(node ast.Node) bool {
					if text := textOf(node); text != value {
						all = append(all, message{files.Position(node.Pos()).String(), formatVerb.ReplaceAllString(text, value), callsIn(node)})

						return false
					}

					return true
				})

				return err
			})).To(Succeed())
		}
	}

	return all
}

// noCommands are the files that only assemble commands, or that name the binary before its version.
var noCommands = regexp.MustCompile(`(prose/command|report/version)\.go$`)

var formatVerb = regexp.MustCompile(`%(\[\d\])?[sqvdw]`)

func textOf(node ast.Node) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if text := textOf(node.X) + textOf(node.Y); node.Op == token.ADD && strings.ReplaceAll(text, value, "") != "" {
			return text
		}
	case *ast.CallExpr:
		if c, ok := callOf(node); ok {
			return c.print(quoted)
		}
	}

	return value
}

var (
	// A command is quoted, or has a line or the end of a message to itself. Any other mention only names one.
	ichorCommand = regexp.MustCompile(`(?:'|(?m:^) *|: |\| )clusterctl[ -]ichor ([^'\n()]+)`)

	talosctlCommand = regexp.MustCompile(`talosctl (apply-config|bootstrap|cp|dmesg|etcd|get|image remove|logs|reboot|reset|rollback|service|wipe)\b[^',;]*`)
	kubectlCommand  = regexp.MustCompile(`kubectl (-n \S+ )?(annotate|cordon|delete|drain|exec|get|label|patch|uncordon) .*`)
	placeholder     = regexp.MustCompile(`\b(CLUSTER|HOST|IMAGE|MACHINE|NAME|NAMESPACE|NODE)\b`)

	// anyCommand runs to the end of its clause, and endOfCommand finds where the sentence continues before that.
	anyCommand   = regexp.MustCompile(`\b(kubectl|talosctl|clusterctl|clusterctl-ichor|sops) [a-z-][^\n,;()]*`)
	endOfCommand = regexp.MustCompile(`[.:'] | (failed|first|from|in|is|of|or|to|with) `)

	// offline are the packages that read files, and so know no cluster that a command could name.
	offline = regexp.MustCompile(`/(core/convert|cli/generate|cli/load)/`)
)

// A user must be able to paste any command from a message in the source. Ichor's own commands must parse, and values
// must be shell-quoted. Outside the offline commands, there must be no placeholders, talosctl must name its node, and
// kubectl its cluster.
func TestEveryCommandInAMessageWorksAsPrinted(t *testing.T) {
	g := NewWithT(t)
	found := 0
	calls := 0

	for _, m := range allMessages(g) {
		for _, match := range ichorCommand.FindAllStringSubmatch(m.text, -1) {
			found++

			if err := parseCommand(match[1]); err != nil {
				t.Errorf("%s: %q: %v", m.place, match[0], err)
			}

			if placeholder.MatchString(match[1]) && !offline.MatchString(m.place) {
				t.Errorf("%s: %q has a placeholder", m.place, match[0])
			}
		}

		for _, command := range anyCommand.FindAllString(m.text, -1) {
			if command = endOfCommand.Split(command, 2)[0]; strings.Contains(command, value) {
				t.Errorf("%s: %q has an unquoted value; use prose.ShellWords", m.place, command)
			}
		}

		for _, c := range m.calls {
			calls++

			c.checkInShell(t, m.place)
		}

		if offline.MatchString(m.place) {
			continue
		}

		for _, command := range talosctlCommand.FindAllString(m.text, -1) {
			if !strings.Contains(command, "--nodes ") || placeholder.MatchString(command) {
				t.Errorf("%s: %q names no node; use prose.Talosctl", m.place, command)
			}
		}

		for _, command := range kubectlCommand.FindAllString(m.text, -1) {
			// Another message introduces one that begins with its command.
			namesCluster := strings.HasPrefix(m.text, command) || strings.Contains(m.text, "workload cluster") || strings.Contains(m.text, "management cluster")
			if !namesCluster || placeholder.MatchString(command) {
				t.Errorf("%s: %q does not name its cluster", m.place, command)
			}
		}
	}

	g.Expect(found).To(BeNumerically(">", 20))
	g.Expect(calls).To(BeNumerically(">", 60))
}

// parseCommand checks the subcommand, the flags and the number of arguments.
func parseCommand(line string) error {
	words := slices.DeleteFunc(strings.Fields(line), func(word string) bool { return word == "..." })
	if words[0] == quoted {
		return nil // The subcommand is computed.
	}

	command, arguments, err := cli.NewCommand("clusterctl-ichor", "", genericiooptions.NewTestIOStreamsDiscard()).Find(words)
	if err != nil {
		return err
	}

	if err := command.ParseFlags(arguments); err != nil {
		return err
	}

	return command.ValidateArgs(command.Flags().Args())
}
