// SPDX-License-Identifier: Apache-2.0

package expression

import (
	"maps"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/parser"
)

// contradictory reports whether an expression has mutually exclusive constraints on one field, such as a transport that
// is both NVMe and SATA. It analyzes comparisons of fields with constants, joined by &&, || and !, and assumes that
// anything else can be true.
func contradictory(text string, env *cel.Env) bool {
	if !strings.Contains(text, "&&") {
		return false
	}

	tree, issues := env.Parse(text)
	if issues.Err() != nil {
		return false
	}

	c := contradictions{env: env, info: tree.NativeRep().SourceInfo(), constants: map[string]any{}}

	return c.impossible(tree.NativeRep().Expr())
}

type contradictions struct {
	env  *cel.Env
	info *ast.SourceInfo

	// constants caches values by source text. Non-constant expressions map to nil.
	constants map[string]any
}

type constraint struct {
	// values are the boundary values to test.
	values []any
	fits   func(any) bool
}

func (c contradictions) impossible(expr ast.Expr) bool {
	switch function, args := called(expr); function {
	case operators.LogicalOr:
		return c.impossible(args[0]) && c.impossible(args[1])
	case operators.LogicalAnd:
		constraints := map[string][]constraint{}

		return !c.collect(expr, constraints) || slices.ContainsFunc(slices.Collect(maps.Values(constraints)), unsatisfiable)
	default:
		return false
	}
}

// collect gathers a conjunction's constraints by field. It returns false if any operand is impossible on its own.
func (c contradictions) collect(expr ast.Expr, constraints map[string][]constraint) bool {
	if function, args := called(expr); function == operators.LogicalAnd {
		return c.collect(args[0], constraints) && c.collect(args[1], constraints)
	}

	if path, asked, ok := c.constraintOf(expr); ok {
		constraints[path] = append(constraints[path], asked)

		return true
	}

	return !c.impossible(expr)
}

// unsatisfiable reports whether no boundary value satisfies all constraints.
func unsatisfiable(constraints []constraint) bool {
	if len(constraints) < 2 {
		return false
	}

	for _, asked := range constraints {
		for _, value := range asked.values {
			if !slices.ContainsFunc(constraints, func(each constraint) bool { return !each.fits(value) }) {
				return false
			}
		}
	}

	return true
}

// constraintOf extracts the constraint from a boolean field or a comparison of a field with a constant.
func (c contradictions) constraintOf(expr ast.Expr) (path string, asked constraint, ok bool) {
	if path = pathOf(expr); path != "" {
		return path, equals(true), true
	}

	function, args := called(expr)

	switch {
	case function == operators.LogicalNot:
		path = pathOf(args[0])

		return path, equals(false), path != ""
	case len(args) != 2:
		return "", constraint{}, false
	case function == operators.In:
		return c.membership(args)
	}

	left, right := args[0], args[1]
	constant, known := c.constant(right)

	if !known {
		left = right
		function = mirrored[function]
		constant, known = c.constant(args[0])
	}

	if path = pathOf(left); path == "" || !known {
		return "", constraint{}, false
	}

	asked, ok = compare(function, constant)

	return path, asked, ok
}

// mirrored maps each comparison operator to its equivalent with swapped operands.
var mirrored = map[string]string{
	operators.Equals: operators.Equals, operators.NotEquals: operators.NotEquals,
	operators.Less: operators.Greater, operators.LessEquals: operators.GreaterEquals,
	operators.Greater: operators.Less, operators.GreaterEquals: operators.LessEquals,
}

// membership extracts the constraint from "field in [constants]".
func (c contradictions) membership(args []ast.Expr) (path string, asked constraint, ok bool) {
	path = pathOf(args[0])
	if path == "" || args[1].Kind() != ast.ListKind {
		return "", constraint{}, false
	}

	for _, element := range args[1].AsList().Elements() {
		constant, known := c.constant(element)
		if !known {
			return "", constraint{}, false
		}

		asked.values = append(asked.values, constant)
	}

	asked.fits = func(value any) bool { return slices.Contains(asked.values, value) }

	return path, asked, true
}

func equals(constant any) constraint {
	return constraint{[]any{constant}, func(value any) bool { return value == constant }}
}

// otherString represents any string that differs from all constants.
const otherString = "\x00"

// compare returns the constraint "field FUNCTION constant", and false if the comparison cannot be analyzed.
func compare(function string, constant any) (constraint, bool) {
	switch function {
	case operators.Equals:
		return equals(constant), true
	case operators.NotEquals:
		return constraint{others(constant), func(value any) bool { return value != constant }}, true
	}

	number, isNumber := constant.(float64)
	if !isNumber {
		return constraint{}, false
	}

	holds, known := map[string]func(float64) bool{
		operators.Less:          func(value float64) bool { return value < number },
		operators.LessEquals:    func(value float64) bool { return value <= number },
		operators.Greater:       func(value float64) bool { return value > number },
		operators.GreaterEquals: func(value float64) bool { return value >= number },
	}[function]

	return constraint{[]any{number - 1, number, number + 1}, func(value any) bool {
		given, isNumber := value.(float64)

		return isNumber && holds(given)
	}}, known
}

// others returns sample values that are adjacent to, or different from, a constant.
func others(constant any) []any {
	switch constant := constant.(type) {
	case bool:
		return []any{!constant}
	case float64:
		return []any{constant - 1, constant + 1}
	default:
		return []any{otherString}
	}
}

// constant evaluates an expression without field references, such as 100u * GB.
func (c contradictions) constant(expr ast.Expr) (any, bool) {
	text, err := parser.Unparse(expr, c.info)
	if err != nil {
		return nil, false
	}

	value, seen := c.constants[text]
	if !seen {
		value = c.evaluate(text)
		c.constants[text] = value
	}

	return value, value != nil
}

func (c contradictions) evaluate(text string) any {
	tree, issues := c.env.Compile(text)
	if issues.Err() != nil {
		return nil
	}

	program, err := c.env.Program(tree, cel.CostLimit(maxCost))
	if err != nil {
		return nil
	}

	result, _, err := program.Eval(cel.NoVars())
	if err != nil {
		return nil
	}

	switch result := result.(type) {
	case types.String:
		return string(result)
	case types.Bool:
		return bool(result)
	case types.Int:
		return float64(result)
	case types.Uint:
		return float64(result)
	case types.Double:
		return float64(result)
	default:
		return nil
	}
}

// called returns the function and arguments of a non-member call.
func called(expr ast.Expr) (function string, args []ast.Expr) {
	if expr.Kind() != ast.CallKind || expr.AsCall().IsMemberFunction() {
		return "", nil
	}

	return expr.AsCall().FunctionName(), expr.AsCall().Args()
}

// pathOf returns a field path such as disk.transport, or "" for any other expression.
func pathOf(expr ast.Expr) string {
	switch expr.Kind() { //nolint:exhaustive // nothing else is a field
	case ast.IdentKind:
		return expr.AsIdent()
	case ast.SelectKind:
		selected := expr.AsSelect()
		if operand := pathOf(selected.Operand()); operand != "" && !selected.IsTestOnly() {
			return operand + "." + selected.FieldName()
		}
	}

	return ""
}
