// SPDX-License-Identifier: Apache-2.0

package export

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// withhold moves each object that appears to hold a credential from Objects to Withheld.
func (c *collector) withhold() {
	c.Objects = slices.DeleteFunc(c.Objects, func(object *unstructured.Unstructured) bool {
		fields := c.credentialsIn(object)
		if len(fields) > 0 {
			c.Withheld = append(c.Withheld, fmt.Sprintf("%s %s (%s)", object.GetKind(), object.GetName(), prose.Names(fields)))
		}

		return len(fields) > 0
	})
}

func (c *collector) credentialsIn(object *unstructured.Unstructured) (fields []string) {
	switch object.GetKind() {
	case machineconfig.KindTalosConfigPatch:
		for _, found := range machineconfig.ParsePatch(as[bootstrapv1.TalosConfigPatch](c, object)).Credentials() {
			fields = append(fields, found.Document+" "+found.Field)
		}
	case machineconfig.KindConfigMap:
		data := as[corev1.ConfigMap](c, object).Data

		for _, key := range slices.Sorted(maps.Keys(data)) {
			if rules.HoldsCredential(data[key]) {
				fields = append(fields, "key "+key)
			}
		}
	}

	return fields
}
