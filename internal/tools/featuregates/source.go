// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/blang/semver/v4"
	"sigs.k8s.io/yaml"
)

const (
	kubernetesModule = "k8s.io/kubernetes"

	// firstListed is the first minor version whose source lists the gates of its libraries too.
	firstListed = 32

	// The states of a gate, besides the value to which it is locked.
	noClaim = "-"
	removed = "removed"
)

// gates maps each gate that a release knows to its state.
type gates map[string]string

func (g gates) state(name string) string { return cmp.Or(g[name], removed) }

// spec is Kubernetes' featuregate.FeatureSpec.
type spec struct {
	Default, LockToDefault           bool
	Version, MinCompatibilityVersion string
}

// source holds what the files of a release declare, by Go identifier.
type source struct {
	names map[string]string
	specs map[string][]spec
}

type module struct{ Dir, Version string }

// readRelease reads the Kubernetes module that the query selects in a directory.
func readRelease(dir, query string) (gates, error) {
	var kubernetes module
	if err := goJSON(dir, &kubernetes, "mod", "download", "-json", query); err != nil {
		return nil, err
	}

	version, err := semver.ParseTolerant(kubernetes.Version)
	if err != nil {
		return nil, err
	}

	s := source{names: map[string]string{}, specs: map[string][]spec{}}

	if version.Minor >= firstListed {
		err = s.readLists(kubernetes.Dir)
	} else {
		err = s.readAPIServer(dir, version)
	}

	if err == nil {
		err = s.readPackage(kubernetes.Dir)
	}

	return s.at(version.Minor), err
}

// at returns the state of each gate in a minor version, for a component that does not emulate an older one.
func (s source) at(minor uint64) gates {
	all := gates{}

	for identifier, specs := range s.specs {
		state := noClaim

		for _, each := range specs {
			// A gate can announce the spec of a later version.
			if since, _ := semver.ParseTolerant(each.Version); since.Minor > minor {
				continue
			}

			state = noClaim
			if each.LockToDefault && each.MinCompatibilityVersion == "" {
				state = strconv.FormatBool(each.Default)
			}
		}

		all[cmp.Or(s.names[identifier], identifier)] = state
	}

	return all
}

// readLists reads the lists that Kubernetes generates. They give some gates by identifier instead of by name.
func (s source) readLists(dir string) error {
	paths, err := find(dir, "test/*/*/*versioned_feature_list.yaml")
	if err != nil {
		return err
	}

	for _, path := range paths {
		var list []struct {
			Name           string
			VersionedSpecs []spec
		}

		data, err := os.ReadFile(path)
		if err == nil {
			err = yaml.Unmarshal(data, &list)
		}

		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}

		for _, gate := range list {
			s.specs[gate.Name] = gate.VersionedSpecs
		}
	}

	return nil
}

// readAPIServer reads the gates of the API server's library, which every component registers.
func (s source) readAPIServer(dir string, version semver.Version) error {
	var library module
	if err := goJSON(dir, &library, "mod", "download", "-json", fmt.Sprintf("k8s.io/apiserver@v0.%d.%d", version.Minor, version.Patch)); err != nil {
		return err
	}

	return s.readPackage(library.Dir)
}

func (s source) readPackage(dir string) error {
	paths, err := find(dir, "pkg/features/*kube_features.go")
	if err != nil {
		return err
	}

	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		for node := range ast.Preorder(file) {
			if declaration, ok := node.(*ast.ValueSpec); ok && len(declaration.Values) == 1 {
				s.declare(declaration.Names[0].Name, declaration.Values[0])
			}
		}
	}

	return nil
}

// declare records the constant of a gate's name, or a map from gates to one or several specs.
func (s source) declare(identifier string, value ast.Expr) {
	literal, ok := value.(*ast.CompositeLit)
	if !ok {
		s.names[identifier] = stringIn(value)

		return
	}

	for gate, entry := range fields(literal) {
		switch types.ExprString(literal.Type) {
		case "map[featuregate.Feature]featuregate.FeatureSpec":
			s.specs[gate] = []spec{specOf(entry)}
		case "map[featuregate.Feature]featuregate.VersionedSpecs":
			s.specs[gate] = nil
			for _, each := range elements(entry) {
				s.specs[gate] = append(s.specs[gate], specOf(each))
			}
		}
	}
}

func specOf(literal ast.Expr) spec {
	values := fields(literal)
	isSet := func(field string) bool { return values[field] != nil && types.ExprString(values[field]) == "true" }

	return spec{
		Default: isSet("Default"), LockToDefault: isSet("LockToDefault"),
		Version: stringIn(values["Version"]), MinCompatibilityVersion: stringIn(values["MinCompatibilityVersion"]),
	}
}

func elements(value ast.Expr) []ast.Expr {
	if literal, ok := value.(*ast.CompositeLit); ok {
		return literal.Elts
	}

	return nil
}

// fields returns the values of a struct or map literal by key, without the key's package.
func fields(literal ast.Expr) map[string]ast.Expr {
	values := map[string]ast.Expr{}

	for _, element := range elements(literal) {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			key := types.ExprString(pair.Key)
			values[key[strings.LastIndex(key, ".")+1:]] = pair.Value
		}
	}

	return values
}

// stringIn returns the string in "x" or f("x"), and is empty for anything else.
func stringIn(value ast.Expr) string {
	switch typed := value.(type) {
	case *ast.BasicLit:
		return strings.Trim(typed.Value, `"`)
	case *ast.CallExpr:
		if len(typed.Args) == 1 {
			return stringIn(typed.Args[0])
		}
	}

	return ""
}

// find returns the files that match. It fails if none does, because the gates of a moved file would count as removed.
func find(dir, pattern string) ([]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("%s has no %s: update this tool to the new location of the gates", dir, pattern)
	}

	return paths, err
}
