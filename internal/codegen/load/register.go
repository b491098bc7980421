// SPDX-License-Identifier: Apache-2.0

package load

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

// registrations finds the calls of the register function in a package:
//
//	Register(Kind, func(version string) Document { ... return &Type{} ... })
//
// The first argument is a constant; the function literal returns nil or the address of composite literals of one type.
func registrations(pkg *packages.Package, register string) ([]Kind, error) {
	var (
		kinds []Kind
		errs  []error
	)

	for _, file := range pkg.Syntax {
		ast.Inspect(file, func(node ast.Node) bool {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				return true
			}

			if callee := typeutil.StaticCallee(pkg.TypesInfo, call); callee == nil || callee.FullName() != register {
				return true
			}

			kind, err := registration(pkg.TypesInfo, call)
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", pkg.Fset.Position(call.Pos()), err))
			} else {
				kinds = append(kinds, kind)
			}

			return true
		})
	}

	return kinds, errors.Join(errs...)
}

// registration reads the kind and its type from a call of the form Register(Kind, func(...) { return &Type{} }).
func registration(info *types.Info, call *ast.CallExpr) (Kind, error) {
	if len(call.Args) != 2 {
		return Kind{}, fmt.Errorf("registration with %d arguments, want a kind and a function", len(call.Args))
	}

	value := info.Types[call.Args[0]].Value
	if value == nil || value.Kind() != constant.String {
		return Kind{}, errors.New("registration: the kind is not a constant string")
	}

	name := constant.StringVal(value)

	lit, ok := call.Args[1].(*ast.FuncLit)
	if !ok {
		return Kind{}, fmt.Errorf("kind %s: registered with something other than a function literal", name)
	}

	var found *types.Named

	var err error

	ast.Inspect(lit.Body, func(node ast.Node) bool {
		ret, ok := node.(*ast.ReturnStmt)
		if !ok || len(ret.Results) != 1 {
			return true
		}

		switch named := addressedLiteral(info, ret.Results[0]); {
		case info.Types[ret.Results[0]].IsNil():
		case named == nil:
			err = fmt.Errorf("kind %s: the function returns something other than nil or &Type{}", name)
		case found != nil && found != named:
			err = fmt.Errorf("kind %s: the function returns %s and %s; only one version of a kind is supported", name, found, named)
		default:
			found = named
		}

		return true
	})

	if err == nil && found == nil {
		err = fmt.Errorf("kind %s: the function returns no document", name)
	}

	return Kind{Name: name, Type: found}, err
}

// addressedLiteral returns the type of an expression of the form &Type{}, or nil.
func addressedLiteral(info *types.Info, expr ast.Expr) (named *types.Named) {
	if unary, ok := expr.(*ast.UnaryExpr); ok {
		if lit, ok := unary.X.(*ast.CompositeLit); ok {
			named, _ = types.Unalias(info.TypeOf(lit)).(*types.Named)
		}
	}

	return named
}
