// SPDX-License-Identifier: Apache-2.0

package healthchecks

import (
	"path/filepath"
	"slices"
	"testing"

	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// ArgoDirectory holds the shipped checks.
var ArgoDirectory = filepath.Join("..", "..", "..", "docs", "gitops", "argocd")

// ArgoHealth runs the kind's health check as Argo CD does: with the object in obj, and without the Lua libraries that
// Argo CD disables by default, such as string.
func ArgoHealth(t *testing.T, object *unstructured.Unstructured) string {
	t.Helper()

	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()

	state.SetContext(t.Context())

	for name, open := range map[string]lua.LGFunction{lua.LoadLibName: lua.OpenPackage, lua.BaseLibName: lua.OpenBase, lua.TabLibName: lua.OpenTable} {
		state.Push(state.NewFunction(open))
		state.Push(lua.LString(name))
		state.Call(1, 0)
	}

	state.SetGlobal("obj", luaValue(state, object.Object))

	check.NoError(t, state.DoFile(filepath.Join(ArgoDirectory, object.GroupVersionKind().Group, object.GetKind(), "health.lua")))

	result, ok := state.Get(-1).(*lua.LTable)
	if !ok {
		t.Fatalf("the health check returns a %s, not a table", state.Get(-1).Type())
	}

	if message := result.RawGetString("message"); message.Type() != lua.LTString {
		t.Errorf("the message is a %s", message.Type())
	}

	health := result.RawGetString("status").String()
	if !slices.Contains([]string{"Healthy", "Progressing", "Degraded", "Suspended"}, health) {
		t.Errorf("the status %q is none of Argo CD's", health)
	}

	return health
}

func luaValue(state *lua.LState, value any) lua.LValue {
	switch value := value.(type) {
	case string:
		return lua.LString(value)
	case bool:
		return lua.LBool(value)
	case int64:
		return lua.LNumber(value)
	case float64:
		return lua.LNumber(value)
	case []any:
		table := state.NewTable()
		for _, each := range value {
			table.Append(luaValue(state, each))
		}

		return table
	case map[string]any:
		table := state.NewTable()
		for key, each := range value {
			table.RawSetString(key, luaValue(state, each))
		}

		return table
	default:
		return lua.LNil
	}
}
