// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
)

type environment struct {
	// Title names what the expressions select, and Fields lists where they are used.
	Title, Fields string

	// Example is an expression that Talos accepts.
	Example string

	// Variables of the expressions, sorted.
	Variables []variable
}

// variable is a variable, or a field of one.
type variable struct{ Name, Type string }

// environments describes the CEL environments in which machinery compiles expressions.
func environments() ([]environment, error) {
	all := []struct {
		environment
		env *cel.Env
	}{
		{environment{
			Title: "Disks", Fields: "`diskSelector.match` of UserVolumeConfig, RawVolumeConfig, SwapVolumeConfig and VolumeConfig; `install.diskSelector` of a TalosConfig",
			Example: `disk.transport == "nvme" && disk.size > 100u * GB && !system_disk`,
		}, celenv.DiskLocator()},
		{environment{
			Title: "Volumes", Fields: "`volumeSelector.match` of ExistingVolumeConfig", Example: `volume.partition_label == "data"`,
		}, celenv.VolumeLocator()},
		{environment{
			Title: "Members", Fields: "`volumeSelector.match` of LVMVolumeGroupConfig and RAIDArrayConfig", Example: `disk.serial == "S1" && !system_disk`,
		}, celenv.MemberVolumeLocator()},
		{environment{
			Title: "Links", Fields: "`selector.match` of LinkAliasConfig", Example: `mac(link.permanent_addr) == "00:1a:2b:3c:4d:5e"`,
		}, celenv.LinkLocator()},
	}

	out := make([]environment, 0, len(all))

	for _, each := range all {
		if _, issues := each.env.Compile(each.Example); issues.Err() != nil {
			return nil, fmt.Errorf("example of expressions that choose %s: %w", strings.ToLower(each.Title), issues.Err())
		}

		each.Variables = variablesOf(each.env)
		out = append(out, each.environment)
	}

	return out, nil
}

// variablesOf lists an environment's variables, expanding objects into their fields. It omits the size unit constants.
func variablesOf(env *cel.Env) []variable {
	var all []variable

	for _, each := range env.Variables() {
		switch each.Type().Kind() { //nolint:exhaustive // the others have no fields
		case types.StructKind:
			names, _ := env.CELTypeProvider().FindStructFieldNames(each.Type().TypeName())
			for _, name := range names {
				if field, ok := env.CELTypeProvider().FindStructFieldType(each.Type().TypeName(), name); ok {
					all = append(all, variable{each.Name() + "." + name, celWord(field.Type)})
				}
			}
		case types.BoolKind, types.StringKind:
			all = append(all, variable{each.Name(), celWord(each.Type())})
		}
	}

	slices.SortFunc(all, func(a, b variable) int { return strings.Compare(a.Name, b.Name) })

	return all
}

// celWords describe the types of variables. Any other type is an object.
var celWords = map[types.Kind]string{
	types.UintKind: "unsigned number, such as 100u", types.IntKind: "number", types.BoolKind: "true or false",
	types.StringKind: "text", types.BytesKind: "bytes", types.ListKind: "list",
}

func celWord(t *types.Type) string { return cmp.Or(celWords[t.Kind()], "object") }
