// SPDX-License-Identifier: Apache-2.0

package emit

import (
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// choiceMarkers returns the validation markers for a struct's discriminated fields.
func choiceMarkers(s *model.Struct) []string {
	fields := xslices.Filter(s.Fields, func(f *model.Field) bool { return f.Choice != nil })

	return xslices.Map(fields, func(f *model.Field) string { return secretRule(choiceRule(f.JSON, f.Choice), f.Choice.Message) })
}

// choiceRule returns a CEL rule that allows the field only with the subfields of the type that c.By selects.
func choiceRule(field string, c *model.Choice) string {
	var (
		names []string
		parts []string
	)

	for _, of := range c.Of {
		quoted := xslices.Map(of.For, func(name string) string { return "'" + name + "'" })
		names = append(names, quoted...)

		has := xslices.Map(of.Fields, func(f string) string { return "has(c." + f + ")" })
		if of.Kind != "" {
			has = append(has, "has(c.kind)&&c.kind=='"+of.Kind+"'")
		}

		parts = append(parts, fmt.Sprintf("(n in [%s]||!(%s))", strings.Join(quoted, ","), strings.Join(has, "||")))
	}

	rule := fmt.Sprintf("!has(self.%s)||has(self.%s)&&self.%s in [%s]", field, c.By, c.By, strings.Join(names, ","))
	if len(c.Of) < 2 {
		return rule
	}

	// Single-element lists bind each value to a variable, which keeps the rule short.
	return rule + fmt.Sprintf("&&[self.%s].all(n,[self.%s].all(c,%s))", c.By, field, strings.Join(parts, "&&"))
}

// choiceTags returns the struct tags with which the encoder checks choiceRule, such as by:"name" choices:"A:x,y;B:z".
func choiceTags(c *model.Choice) string {
	var choices []string

	for _, of := range c.Of {
		fields := of.Fields
		if of.Kind != "" {
			fields = append([]string{"kind=" + of.Kind}, fields...)
		}

		for _, name := range of.For {
			choices = append(choices, name+":"+strings.Join(fields, ","))
		}
	}

	return fmt.Sprintf(" by:%q choices:%q", c.By, strings.Join(choices, ";"))
}
