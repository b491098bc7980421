// SPDX-License-Identifier: Apache-2.0

package expression

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/types"
	"github.com/siderolabs/gen/xslices"
	talos "github.com/siderolabs/talos/pkg/machinery/cel"
)

const (
	// MaxLength is the maximum length of an expression in characters. Talos' examples have fewer than 100.
	MaxLength = 2048

	// maxNesting limits nested comprehensions (all, exists, filter, map). Each level doubles type-checking time, and Talos
	// exposes no nested lists.
	maxNesting = 4

	// maxError limits the error length, because the parser reports every invalid character.
	maxError = 512
)

// ParseBoolean parses a boolean expression. The error quotes the expression.
func ParseBoolean(text string, env *cel.Env) (talos.Expression, error) {
	return parse(text, env, talos.ParseBooleanExpression)
}

// ParseSelector parses a disk, volume or link selector and rejects one that provably never matches. Errors quote it.
func ParseSelector(text string, env *cel.Env) (talos.Expression, error) {
	expression, err := ParseBoolean(text, env)

	switch {
	case err != nil && bareWord.MatchString(text):
		return talos.Expression{}, fmt.Errorf(`%q is a value, not a condition: compare a field with it, such as disk.transport == "nvme" or link.driver == "igb" (%w)`, text, err)
	case err == nil && (neverTrue(text, env) || contradictory(text, env)):
		return talos.Expression{}, ErrNeverTrue
	default:
		return expression, err
	}
}

// bareWord matches a plain value written in place of a condition.
var bareWord = regexp.MustCompile(`^(?:["'][^"']*["']|[A-Za-z0-9/_:-]+)$`)

// ErrNeverTrue is returned for a selector that Talos accepts but that can never match.
var ErrNeverTrue = errors.New(`is always false and selects nothing: compare an unquoted field with a single value, such as disk.transport == "nvme", or remove the document`)

const maxCost = 10000

// neverTrue reports whether an expression evaluates to false regardless of its input.
func neverTrue(text string, env *cel.Env) bool {
	tree, issues := env.Parse(text)
	if issues.Err() != nil || !hasConstant(tree) {
		return false
	}

	checked, issues := env.Check(tree)
	if issues.Err() != nil {
		return false
	}

	idents := ast.MatchDescendants(ast.NavigateAST(tree.NativeRep()), ast.KindMatcher(ast.IdentKind))
	unknown := xslices.Map(idents, func(ident ast.NavigableExpr) *cel.AttributePatternType { return cel.AttributePattern(ident.AsIdent()) })

	input, err := cel.PartialVars(map[string]any{}, unknown...)
	if err != nil {
		return false
	}

	program, err := env.Program(checked, cel.EvalOptions(cel.OptPartialEval), cel.CostLimit(maxCost))
	if err != nil {
		return false
	}

	value, _, err := program.Eval(input)

	return err == nil && value == types.False
}

// hasConstant reports whether an expression contains a boolean literal or a call on literals only. Most do not and can
// skip partial evaluation.
func hasConstant(tree *cel.Ast) bool {
	notLiteral := func(expr ast.Expr) bool { return expr.Kind() != ast.LiteralKind }
	isConstant := func(expr ast.NavigableExpr) bool {
		switch expr.Kind() {
		case ast.LiteralKind:
			return expr.AsLiteral().Type() == types.BoolType
		case ast.CallKind:
			call := expr.AsCall()
			variableTarget := call.IsMemberFunction() && notLiteral(call.Target())

			return len(call.Args()) > 0 && !slices.ContainsFunc(call.Args(), notLiteral) && !variableTarget
		default:
			return false
		}
	}

	return len(ast.MatchDescendants(ast.NavigateAST(tree.NativeRep()), isConstant)) > 0
}

// ParseDouble parses an expression of type double. The error quotes the expression.
func ParseDouble(text string, env *cel.Env) (talos.Expression, error) {
	return parse(text, env, talos.ParseDoubleExpression)
}

func parse(text string, env *cel.Env, typed func(string, *cel.Env) (talos.Expression, error)) (talos.Expression, error) {
	if length := utf8.RuneCountInString(text); length > MaxLength {
		return talos.Expression{}, fmt.Errorf("the expression has %d characters, at most %d are allowed", length, MaxLength)
	}

	// Each comprehension has a parenthesis. Most expressions have so few that they need not be parsed twice.
	if strings.Count(text, "(") > maxNesting {
		// The parser is fast and has its own limits. Talos would return the same syntax errors.
		parsed, issues := env.Parse(text)
		if err := issues.Err(); err != nil {
			return talos.Expression{}, shorten(err)
		}

		if nesting(ast.NavigateAST(parsed.NativeRep())) > maxNesting {
			return talos.Expression{}, fmt.Errorf("more than %d of all, exists, filter and map are nested: simplify the expression", maxNesting)
		}
	}

	expression, err := typed(text, env)
	if err != nil {
		return talos.Expression{}, shorten(err)
	}

	return expression, nil
}

func shorten(err error) error {
	text := err.Error()
	if len(text) <= maxError {
		return err
	}

	return errors.New(strings.ToValidUTF8(text[:maxError], "") + "...")
}

// nesting returns the maximum comprehension depth. The parser limits the depth of the tree.
func nesting(expr ast.NavigableExpr) int {
	deepest := 0
	for _, child := range expr.Children() {
		deepest = max(deepest, nesting(child))
	}

	if expr.Kind() == ast.ComprehensionKind {
		deepest++
	}

	return deepest
}
