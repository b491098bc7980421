// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"

	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// RandomLength is how many random letters and digits are in a Machine's name.
	RandomLength = 5

	// maxName is the DNS label limit, because the name is also a hostname.
	maxName = 63

	defaultNaming = "{{ .talosControlPlane.name }}-{{ .random }}"
)

// Naming holds the variables of a Machine name template.
type Naming struct {
	// Cluster and ControlPlane are names of objects.
	Cluster, ControlPlane string

	// Random holds RandomLength lowercase alphanumeric characters.
	Random string
}

// MachineName renders spec.machineNaming.template, or the default if it is empty. An overlong name is truncated and
// ends with the random part.
func MachineName(text string, naming Naming) (string, error) {
	parsed, err := parseNaming(cmp.Or(text, defaultNaming))
	if err != nil {
		return "", err
	}

	var b boundedText

	if err = parsed.Execute(&b, map[string]any{
		"cluster":           map[string]any{"name": naming.Cluster},
		"talosControlPlane": map[string]any{"name": naming.ControlPlane},
		"random":            naming.Random,
	}); err != nil {
		return "", fmt.Errorf("%w: the variables are .cluster.name, .talosControlPlane.name and .random", err)
	}

	name := b.String()
	if len(name) > maxName {
		name = name[:maxName-len(naming.Random)] + naming.Random
	}

	if faults := validation.IsDNS1123Subdomain(name); len(faults) > 0 {
		return "", fmt.Errorf("it generates the invalid name %q: %s", name, strings.Join(faults, ", "))
	}

	return name, nil
}

// CheckNaming checks that a spec.machineNaming.template yields valid, distinct names for any Cluster. Errors quote only
// the template and its output.
func CheckNaming(text string) error {
	for _, name := range []string{"c", strings.Repeat("c", maxName)} {
		var generated []string

		for _, random := range []string{"aaaaa", "bbbbb"} {
			each, err := MachineName(text, Naming{Cluster: name, ControlPlane: name, Random: random})
			if err != nil {
				return err
			}

			generated = append(generated, each)
		}

		if generated[0] == generated[1] {
			return errors.New("every Machine would have the same name: it must contain {{ .random }}")
		}
	}

	return nil
}

func parseNaming(text string) (*template.Template, error) {
	parsed, err := template.New("template").Option("missingkey=error").Parse(text)
	if err != nil {
		return nil, err
	}

	if len(parsed.Templates()) > 1 {
		return nil, errors.New("define and block are not allowed")
	}

	return parsed, checkTemplateNode(parsed.Root)
}

// namingFunctions are the allowed template functions. The others emit invalid characters, and js can double its input.
var namingFunctions = []string{"and", "or", "not", "eq", "ne", "lt", "le", "gt", "ge", "len", "index", "slice", "print", "printf"}

// namingFormat matches the allowed printf formats: no argument indexes, and widths of at most two digits.
var namingFormat = regexp.MustCompile(`^([^%]|%[-+ 0]*[0-9]{0,2}(\.[0-9]{0,2})?[sdv]|%%)*$`)

// checkTemplateNode rejects loops, variables and wide formats, which could exhaust the manager's time or memory.
func checkTemplateNode(node parse.Node) error {
	switch n := node.(type) {
	case *parse.ListNode:
		if n == nil {
			return nil // no else branch
		}

		return checkTemplateNodes(n.Nodes)
	case *parse.IfNode:
		return errors.Join(checkPipe(n.Pipe), checkTemplateNode(n.List), checkTemplateNode(n.ElseList))
	case *parse.ActionNode:
		return checkPipe(n.Pipe)
	case *parse.TextNode, *parse.CommentNode:
		return nil
	default:
		return fmt.Errorf("%s is not allowed: use text, variables, functions and if", node)
	}
}

func checkTemplateNodes(nodes []parse.Node) error {
	for _, each := range nodes {
		if err := checkTemplateNode(each); err != nil {
			return err
		}
	}

	return nil
}

func checkPipe(pipe *parse.PipeNode) error {
	if len(pipe.Decl) > 0 {
		return fmt.Errorf("%s is not allowed: custom variables are not supported", pipe)
	}

	for _, command := range pipe.Cmds {
		for _, argument := range command.Args {
			if err := checkArgument(argument); err != nil {
				return err
			}
		}

		if err := checkPrintfFormat(command); err != nil {
			return err
		}
	}

	return nil
}

func checkArgument(argument parse.Node) error {
	switch n := argument.(type) {
	case *parse.PipeNode:
		return checkPipe(n)
	case *parse.ChainNode:
		return checkArgument(n.Node)
	case *parse.IdentifierNode:
		if !slices.Contains(namingFunctions, n.Ident) {
			return fmt.Errorf("the function %s is not allowed: use one of %s", n.Ident, strings.Join(namingFunctions, ", "))
		}
	}

	return nil
}

// checkPrintfFormat checks a printf format, which must be a literal.
func checkPrintfFormat(command *parse.CommandNode) error {
	if called, ok := command.Args[0].(*parse.IdentifierNode); !ok || called.Ident != "printf" {
		return nil
	}

	if len(command.Args) > 1 {
		if format, ok := command.Args[1].(*parse.StringNode); ok && namingFormat.MatchString(format.Text) {
			return nil
		}
	}

	return fmt.Errorf("%s is not allowed: printf accepts a literal format with %%s, %%d and %%v, each at most 99 wide", command)
}

type boundedText struct{ strings.Builder }

// maxWritten limits template output, well above any accidentally long name.
const maxWritten = 1024

func (b *boundedText) Write(p []byte) (int, error) {
	if b.Len()+len(p) > maxWritten {
		return 0, fmt.Errorf("the name has more than %d characters", maxWritten)
	}

	return b.Builder.Write(p)
}
