// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"strings"

	"github.com/blang/semver/v4"
)

// Locations of machinery's document types and registration function.
const (
	documentsDir = "config/types"
	registryPath = "config/internal/registry"
	registerName = "Register"

	// controlPlaneMark is the marker method of control-plane-only documents.
	controlPlaneMark = "ControlplaneOnlyDocument"
)

// Release describes the documents that one machinery release accepts.
type Release struct {
	// Module and Version identify the release. Minor is 13 for v1.13.0.
	Module, Version string
	Minor           int
	// Documents is keyed by registered kind.
	Documents map[string]Document
	// ControlPlaneOnly has the kinds that Talos rejects on workers.
	ControlPlaneOnly map[string]bool
}

// Read downloads and parses a release. An unrecognized registration or type is an error, because a missed field would
// appear to be new in a later release.
func Read(ctx context.Context, from Source) (*Release, error) {
	mod, err := from.fetch(ctx)
	if err != nil {
		return nil, err
	}

	version, err := semver.Parse(strings.TrimPrefix(mod.Version, "v"))
	if err != nil {
		return nil, fmt.Errorf("module %s: version %q: %w", mod.Path, mod.Version, err)
	}

	// The table stores only minors.
	if version.Major != 1 {
		return nil, fmt.Errorf("module %s: version %s: only major version 1 is supported", mod.Path, mod.Version)
	}

	release := &Release{Module: mod.Path, Version: mod.Version, Minor: int(version.Minor), Documents: map[string]Document{}, ControlPlaneOnly: map[string]bool{}}

	if err := release.read(mod.Dir); err != nil {
		return nil, fmt.Errorf("module %s %s: %w", mod.Path, mod.Version, err)
	}

	return release, nil
}

func (r *Release) read(dir string) error {
	s := &source{dir: dir, module: r.Module, fset: token.NewFileSet(), packages: map[string]*pkg{}}

	err := fs.WalkDir(os.DirFS(dir), documentsDir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}

		if entry.Name() == "testdata" {
			return fs.SkipDir
		}

		p, err := s.load(path)
		if err != nil {
			return err
		}

		return r.addRegisteredDocuments(s, p)
	})

	if err == nil && len(r.Documents) == 0 {
		err = fmt.Errorf("no package below %s registers a document", documentsDir)
	}

	return err
}

func (r *Release) addRegisteredDocuments(s *source, p *pkg) error {
	var errs []error

	for _, file := range p.files {
		ast.Inspect(file, func(node ast.Node) bool {
			call, ok := node.(*ast.CallExpr)
			if !ok || !s.isRegisterCall(file, call) {
				return true
			}

			if err := r.addDocument(s, p, call); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", s.fset.Position(call.Pos()), err))
			}

			return true
		})
	}

	return errors.Join(errs...)
}

func (r *Release) addDocument(s *source, p *pkg, call *ast.CallExpr) error {
	kind, typ, err := registration(p, call)
	if err != nil {
		return err
	}

	if _, twice := r.Documents[kind]; twice {
		return fmt.Errorf("kind %s: registered twice", kind)
	}

	w := walker{source: s, fields: Document{}}
	err = w.named(place{}, p, typ)

	delete(w.fields, "") // the document itself

	r.Documents[kind] = w.fields

	if p.methods[typ][controlPlaneMark] {
		r.ControlPlaneOnly[kind] = true
	}

	return err
}

func (s *source) isRegisterCall(file *ast.File, call *ast.CallExpr) bool {
	fun, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || fun.Sel.Name != registerName {
		return false
	}

	name, ok := fun.X.(*ast.Ident)

	return ok && importOf(file, name.Name) == s.module+"/"+registryPath
}

// registration reads the kind and the type from a call: Register(Kind, func(...) ... { ... return &Type{} ... }).
func registration(p *pkg, call *ast.CallExpr) (kind, typ string, err error) {
	if len(call.Args) != 2 {
		return "", "", errors.New("a registration must have a kind and a function as its arguments")
	}

	kind = literal(call.Args[0])
	if name, ok := call.Args[0].(*ast.Ident); ok {
		kind = p.strings[name.Name]
	}

	if kind == "" {
		return "", "", errors.New("a registration's kind is not a string constant of its package")
	}

	ast.Inspect(call.Args[1], func(node ast.Node) bool {
		lit, ok := node.(*ast.CompositeLit)
		if !ok {
			return true
		}

		name, ok := lit.Type.(*ast.Ident)

		switch {
		case !ok:
			err = fmt.Errorf("kind %s is registered with type %s of another package; the generator reads only types of the registering package", kind, types.ExprString(lit.Type))
		case typ != "" && typ != name.Name:
			err = fmt.Errorf("kind %s: both %s and %s; only one version of a kind is supported", kind, typ, name.Name)
		default:
			typ = name.Name
		}

		return true
	})

	if err == nil && typ == "" {
		err = fmt.Errorf("kind %s: no type of its document is found", kind)
	}

	return kind, typ, err
}
