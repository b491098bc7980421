// SPDX-License-Identifier: Apache-2.0

package healthchecks

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/ext"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// Unevaluated is Flux's result when an expression names a missing field. Flux retries.
const Unevaluated = "Unknown"

// FluxExpression is one entry of spec.healthCheckExprs.
type FluxExpression struct{ APIVersion, Kind, Current, Failed, InProgress string }

// FluxExpressions returns the shipped expressions by kind.
func FluxExpressions(t *testing.T) map[string]FluxExpression {
	t.Helper()

	data, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "gitops", "flux", "health-check-exprs.yaml"))
	check.NoError(t, err)

	var file struct{ HealthCheckExprs []FluxExpression }
	check.NoError(t, yaml.UnmarshalStrict(data, &file))

	byKind := map[string]FluxExpression{}

	for _, expression := range file.HealthCheckExprs {
		byKind[expression.Kind] = expression
	}

	return byKind
}

// Status evaluates the expressions in Flux's order: unobserved generation (in progress), in progress, failed, current.
// No match means in progress. On an error, Flux retries.
func (e FluxExpression) Status(t *testing.T, object *unstructured.Unstructured) string {
	t.Helper()

	observed, found, err := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
	check.NoError(t, err)

	if found && observed != object.GetGeneration() {
		return "InProgress"
	}

	for _, each := range []struct{ expression, status string }{{e.InProgress, "InProgress"}, {e.Failed, "Failed"}, {e.Current, "Current"}} {
		if each.expression == "" {
			continue
		}

		holds, err := evaluate(t, each.expression, object.Object)
		if err != nil {
			return Unevaluated
		}

		if holds {
			return each.status
		}
	}

	return "InProgress"
}

func evaluate(t *testing.T, expression string, variables map[string]any) (bool, error) {
	t.Helper()

	env, err := cel.NewEnv(cel.HomogeneousAggregateLiterals(), cel.DefaultUTCTimeZone(true), cel.CrossTypeNumericComparisons(true),
		cel.OptionalTypes(), ext.Strings(), ext.Sets(), ext.Encoders())
	check.NoError(t, err)

	parsed, issues := env.Parse(expression)
	check.NoError(t, issues.Err())

	program, err := env.Program(parsed)
	check.NoError(t, err)

	value, _, err := program.Eval(variables)
	if err != nil {
		return false, err
	}

	holds, ok := value.Value().(bool)
	if !ok {
		t.Fatalf("%s gives %v, which is no bool", expression, value)
	}

	return holds, nil
}
