// SPDX-License-Identifier: Apache-2.0

package load

import (
	"context"
	"errors"
	"fmt"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// Source specifies where document kinds are registered.
type Source struct {
	// Dir is a directory in the module whose build list selects the version to load.
	Dir string
	// Patterns are go command package patterns.
	Patterns []string
	// Register is the import path and name of the function that registers a kind: "example.com/registry.Register".
	Register string
	// Types are additional types to load from other modules in the build list, as "import/path.Type".
	Types []string
}

// Kind is one registered document kind.
type Kind struct {
	// Name is the string that machinery registers: the document's kind in a machine config.
	Name string
	// Type is the document's Go type.
	Type *types.Named
}

// Catalog is the result of Load.
type Catalog struct {
	// Module and Version name the module that holds the kinds. Version is empty for the main module.
	Module, Version string
	// Kinds are sorted by name.
	Kinds []Kind
	// Types maps each name in Source.Types to its type.
	Types map[string]*types.Named
}

// Load reads the packages of source and returns every kind that they register.
//
// It is an error if a package does not type-check, if a registration has a form that cannot be understood, if a kind is
// registered twice, or if there is none.
func Load(ctx context.Context, source Source) (*Catalog, error) {
	cfg := &packages.Config{
		Context: ctx,
		Dir:     source.Dir,
		Mode: packages.NeedName | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo |
			packages.NeedImports | packages.NeedModule,
	}

	others, err := typePatterns(source.Types)
	if err != nil {
		return nil, err
	}

	// Load all packages together to preserve type identity.
	pkgs, err := packages.Load(cfg, append(slices.Clip(source.Patterns), others...)...)
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", strings.Join(source.Patterns, " "), err)
	}

	catalog := &Catalog{}
	seen := map[string]string{}

	var errs []error

	for _, pkg := range pkgs {
		for _, e := range pkg.Errors {
			errs = append(errs, fmt.Errorf("package %s: %w", pkg.PkgPath, e))
		}

		kinds, err := registrations(pkg, source.Register)
		if err != nil {
			errs = append(errs, err)
		}

		for _, kind := range kinds {
			if first, dup := seen[kind.Name]; dup {
				errs = append(errs, fmt.Errorf("kind %s: registered by %s and by %s", kind.Name, first, pkg.PkgPath))

				continue
			}

			seen[kind.Name] = pkg.PkgPath
			catalog.Kinds = append(catalog.Kinds, kind)
		}

		if len(kinds) > 0 && pkg.Module != nil {
			catalog.Module = pkg.Module.Path
			catalog.Version = pkg.Module.Version
		}
	}

	if catalog.Types, err = findTypes(pkgs, source.Types); err != nil {
		errs = append(errs, err)
	}

	if len(errs) == 0 && len(catalog.Kinds) == 0 {
		errs = append(errs, fmt.Errorf("%s: no call of %s", strings.Join(source.Patterns, " "), source.Register))
	}

	slices.SortFunc(catalog.Kinds, func(a, b Kind) int { return strings.Compare(a.Name, b.Name) })

	return catalog, errors.Join(errs...)
}

// packageOf splits "import/path.Type".
func packageOf(name string) (importPath, typeName string, ok bool) {
	dot := strings.LastIndex(name, ".")
	if dot < 0 || dot < strings.LastIndex(name, "/") {
		return "", "", false
	}

	return name[:dot], name[dot+1:], true
}

func typePatterns(names []string) ([]string, error) {
	var (
		out  []string
		errs []error
	)

	for _, name := range names {
		importPath, _, ok := packageOf(name)
		if !ok {
			errs = append(errs, fmt.Errorf("type %s: want it as \"import/path.Type\"", name))

			continue
		}

		out = append(out, importPath)
	}

	return out, errors.Join(errs...)
}

func findTypes(pkgs []*packages.Package, names []string) (map[string]*types.Named, error) {
	found := map[string]*types.Named{}

	var errs []error

	for _, name := range names {
		importPath, typeName, _ := packageOf(name)

		i := slices.IndexFunc(pkgs, func(pkg *packages.Package) bool { return pkg.PkgPath == importPath && pkg.Types != nil })
		if i < 0 {
			errs = append(errs, fmt.Errorf("type %s: package %s was not loaded", name, importPath))
		} else if obj, ok := pkgs[i].Types.Scope().Lookup(typeName).(*types.TypeName); !ok {
			errs = append(errs, fmt.Errorf("type %s: package %s has no such type", name, importPath))
		} else if found[name], ok = types.Unalias(obj.Type()).(*types.Named); !ok {
			errs = append(errs, fmt.Errorf("type %s: not a named type", name))
		}
	}

	return found, errors.Join(errs...)
}
