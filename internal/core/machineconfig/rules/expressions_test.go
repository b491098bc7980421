// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The validator's table lists exactly the Talos config fields that hold a CEL expression.
func TestEveryCELExpressionFieldIsListed(t *testing.T) {
	t.Parallel()

	var want, got []string

	for _, kind := range version.Kinds() {
		if kind == "v1alpha1" {
			continue
		}

		provider, err := configloader.NewFromBytes([]byte("apiVersion: v1alpha1\nkind: "+kind+"\n"), configloader.WithNoValidation())
		check.NoError(t, err, kind)

		for _, pointer := range expressionsIn(reflect.TypeOf(provider.Documents()[0]).Elem(), nil) {
			want = append(want, kind+pointer)
		}

		for _, field := range expressionFields[kind] {
			got = append(got, kind+field.pointer)
		}
	}

	slices.Sort(want)
	slices.Sort(got)

	check.Equal(t, want, got)

	if len(got) < 10 {
		t.Errorf("%d fields found", len(got))
	}
}

func expressionsIn(of reflect.Type, above []reflect.Type) []string {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}

	if of == reflect.TypeFor[cel.Expression]() {
		return []string{""}
	}

	if of.Kind() != reflect.Struct || slices.Contains(above, of) {
		return nil
	}

	var pointers []string

	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if name == "" || name == "-" {
			continue
		}

		for _, pointer := range expressionsIn(field.Type, append(above, of)) {
			pointers = append(pointers, "/"+name+pointer)
		}
	}

	return pointers
}

// The CEL expressions of a patch share a budget of characters. This patch has two, of 4 and 3 characters. Each case
// maps a budget to the number of expressions that are rejected for exceeding it.
func TestExpressionParsingPerPatchIsBounded(t *testing.T) {
	t.Parallel()

	patch, err := merge.Load([]byte("apiVersion: v1alpha1\nkind: OOMConfig\ntriggerExpression: 'true'\ncgroupRankingExpression: '1.0'\n"))
	check.NoError(t, err)

	document := patch.Documents()[0].Document

	for budget, want := range map[int]int{7: 0, 6: 1, 0: 2} {
		t.Run(fmt.Sprint(budget), func(t *testing.T) {
			remaining := budget
			check.EqualIn(t, fmt.Sprint(budget, " characters"), want, len(badExpressions(document, &remaining)))
		})
	}
}
