// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// gateCostLimit bounds the evaluation of an expression on one object, as the API server does for a validation rule.
const gateCostLimit = 1_000_000

// CheckGate blocks unless the gate selects at least one object and its expression is true for all of them.
func CheckGate(gate controlplanev1.Gate, objects []unstructured.Unstructured) nodeops.Blocker {
	closed := func(format string, args ...any) nodeops.Blocker {
		return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed: "+format, append([]any{gate.Name}, args...)...)
	}

	program, err := compileGate(gate.Expression)
	if err != nil {
		return closed("its expression is invalid: %v", err)
	}

	if len(objects) == 0 {
		return closed("it selects no %s; correct or remove the gate", gate.Object.Kind)
	}

	for _, object := range objects {
		switch result, _, err := program.Eval(map[string]any{"object": object.Object}); {
		case err != nil: // the error may quote the object, which may be a Secret
			return closed("%s (the expression fails on %s %s; check that its fields exist)", gate.Message, gate.Object.Kind, object.GetName())
		case result != types.True:
			return closed("%s (%s %s)", gate.Message, gate.Object.Kind, object.GetName())
		}
	}

	return nodeops.Blocker{}
}

func compileGate(expression string) (cel.Program, error) {
	environment, err := cel.NewEnv(cel.Variable("object", cel.DynType))
	if err != nil {
		return nil, err
	}

	ast, issues := environment.Compile(expression)
	if issues.Err() != nil {
		return nil, issues.Err()
	}

	return environment.Program(ast, cel.CostLimit(gateCostLimit))
}
