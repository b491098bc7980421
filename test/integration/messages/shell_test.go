// SPDX-License-Identifier: Apache-2.0

package messages_test

import (
	"encoding/json"
	"go/ast"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// hostile is a value that a shell would split, expand and run.
const hostile = "it's \"two\"  $(echo ran) `echo ran`; $HOME * ~ \\ # &\n|"

// call is a use of a function of package prose that builds a command.
type call struct {
	function  string
	arguments []ast.Expr
}

// proseFunction returns the name of the function of package prose that a node calls, or "".
func proseFunction(node ast.Node) string {
	if node, ok := node.(*ast.CallExpr); ok {
		if function, ok := node.Fun.(*ast.SelectorExpr); ok && isNamed(function.X, "prose") {
			return function.Sel.Name
		}
	}

	return ""
}

func isNamed(expression ast.Expr, name string) bool {
	ident, ok := expression.(*ast.Ident)

	return ok && ident.Name == name
}

func callOf(node ast.Node) (call, bool) {
	function := proseFunction(node)
	if !slices.Contains([]string{"Command", "Talosctl", "ShellWords"}, function) {
		return call{}, false
	}

	return call{function, flattened(node.(*ast.CallExpr).Args)}, true
}

func callsIn(node ast.Node) (calls []call) {
	for each := range ast.Preorder(node) {
		if c, ok := callOf(each); ok {
			calls = append(calls, c)
		}
	}

	return calls
}

// flattened replaces each list, append and slices.Concat by its elements.
func flattened(expressions []ast.Expr) (flat []ast.Expr) {
	for _, expression := range expressions {
		elements := []ast.Expr{expression}

		switch node := expression.(type) {
		case *ast.CompositeLit:
			elements = flattened(node.Elts)
		case *ast.CallExpr:
			if function, ok := node.Fun.(*ast.SelectorExpr); ok && function.Sel.Name == "Concat" {
				elements = flattened(xslices.Map(node.Args, asList))
			} else if isNamed(node.Fun, "append") {
				elements = flattened(node.Args)
			}
		}

		flat = append(flat, elements...)
	}

	return flat
}

// asList marks a computed list, which may have any number of elements.
func asList(expression ast.Expr) ast.Expr {
	if _, literal := expression.(*ast.CompositeLit); literal {
		return expression
	}

	return &ast.Ellipsis{}
}

// evaluate returns an argument, with a string in place of each computed part.
func evaluate(expression ast.Expr, computed string) string {
	if proseFunction(expression) == "Patch" {
		return prose.Patch(computed, computed)
	}

	switch node := expression.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(node.Value) // The compiler has checked it.

		return text
	case *ast.Ellipsis:
		return strings.Replace(computed, quoted, "...", 1)
	case *ast.BinaryExpr:
		return evaluate(node.X, computed) + evaluate(node.Y, computed)
	default:
		return computed
	}
}

func (c call) words(computed string) (words []string) {
	for _, argument := range c.arguments {
		words = append(words, evaluate(argument, computed))
	}

	return words
}

// print calls the real function.
func (c call) print(computed string) string {
	switch words := c.words(computed); c.function {
	case "Command":
		return prose.Command(words...)
	case "Talosctl":
		return prose.Talosctl(words[0], words[1:]...)
	default:
		return prose.ShellWords(words...)
	}
}

// checkInShell pastes the command in each form in which it is printed.
func (c call) checkInShell(t *testing.T, place string) {
	t.Helper()

	g := NewWithT(t)
	words := c.words(hostile)
	printed := c.print(hostile)
	unquoted := func(command string) string { return command[1 : len(command)-1] }

	switch c.function {
	case "Command":
		words = withoutTarget(words)
		named := prose.ForCluster(printed, "team", "c")

		g.Expect(paste(t, unquoted(named))).To(Equal(slices.Concat([]string{"clusterctl", "ichor"}, words, []string{"--namespace", "team", "--cluster", "c"})), place)
		g.Expect(paste(t, unquoted(prose.WithFlags(named, "--dir", hostile)))).To(Equal(slices.Concat([]string{"clusterctl-ichor"}, words, []string{"--dir", hostile})), place)
	case "Talosctl":
		words = append(words[1:], "--nodes", words[0])

		g.Expect(paste(t, unquoted(printed))).To(Equal(append([]string{"talosctl"}, words...)), place)
		g.Expect(paste(t, unquoted(prose.WithCredentials(printed, hostile, "")))).To(Equal(append([]string{"talosctl", "--talosconfig", hostile}, words...)), place)
	default:
		arrived := paste(t, printed)
		g.Expect(arrived).To(Equal(words), place)

		if i := slices.Index(arrived, "-p"); i >= 0 {
			want, _ := json.Marshal(map[string]string{hostile: hostile}) // Strings always encode.
			g.Expect(arrived[i+1]).To(MatchJSON(want), "%s: use prose.Patch", place)
		}
	}
}

// withoutTarget drops the flags that select a Cluster, which are set anew.
func withoutTarget(words []string) []string {
	for _, flag := range []string{"-n", "--cluster"} {
		if i := slices.Index(words, flag); i >= 0 {
			words = slices.Delete(words, i, i+2)
		}
	}

	return words
}

// paste returns the program and the arguments that a shell makes of a line.
func paste(t *testing.T, line string) []string {
	t.Helper()

	output, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\0' `+line).CombinedOutput()
	NewWithT(t).Expect(err).NotTo(HaveOccurred(), "%s: %s", line, output)

	return strings.Split(strings.TrimSuffix(string(output), "\x00"), "\x00")
}
