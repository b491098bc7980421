// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// An error about an invalid value must describe the expected format. The test walks the type description (plan) of
// every document kind. Each scalar with a custom text format needs an entry in forms, or must be an enum.
func TestEveryCustomTextFormatHasADescription(t *testing.T) {
	t.Parallel()

	// These types have a dedicated error message instead.
	hasOwnMessage := map[reflect.Type]bool{
		urlType: true, endpointType: true, reflect.TypeFor[cel.Expression](): true,
		reflect.TypeFor[[]byte](): true, reflect.TypeFor[v1alpha1.Base64Bytes](): true,
	}

	seen := map[*plan]bool{}

	var walk func(p *plan)

	walk = func(p *plan) {
		if p == nil || seen[p] {
			return
		}

		seen[p] = true

		if p.shape == shapeScalar && p.custom && !hasOwnMessage[p.typ] && forms[p.typ] == "" && len(namesOfEnum(p.typ)) == 0 {
			t.Errorf("%s: what does it take?", p.typ)
		}

		walk(p.elem)

		for i := range p.fields {
			walk(p.fields[i].plan)
		}
	}

	for _, kind := range version.Kinds() {
		h := head{id: ID{Kind: kind}, apiVersion: "v1alpha1"}
		if kind == v1alpha1.Version {
			h = head{legacy: true}
		}

		empty, err := h.prototype()
		check.NoError(t, err)

		p, err := planFor(reflect.TypeOf(empty).Elem())
		check.NoError(t, err)

		walk(p)
	}
}

// namesOfEnum finds the valid names of an enum type for error messages, and must agree with machinery's own list. It
// returns nil for a type that also accepts other values.
func TestEnumDescriptionsMatchMachinery(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		typ  reflect.Type
		want []string
	}{
		"from zero":           {reflect.TypeFor[nethelpers.BondMode](), nethelpers.BondModeStrings()},
		"large numbers":       {reflect.TypeFor[nethelpers.VLANProtocol](), nethelpers.VLANProtocolStrings()},
		"a number with names": {reflect.TypeFor[nethelpers.RoutingTable](), nil},
		"not an enum":         {reflect.TypeFor[v1alpha1.DiskSize](), nil},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, namesOfEnum(test.typ))
		})
	}
}
