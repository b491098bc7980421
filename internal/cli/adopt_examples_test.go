// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cli

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cluster"
	containertypes "github.com/siderolabs/talos/pkg/machinery/config/types/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/hardware"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime/extensions"
	"github.com/siderolabs/talos/pkg/machinery/config/types/security"
	"github.com/siderolabs/talos/pkg/machinery/config/types/storage"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// example is a patch from the documentation in Talos' machinery.
type example struct{ location, patch string }

// talosExamples returns the examples of all documents and legacy fields, except those that replace the cluster's identity.
var talosExamples = sync.OnceValue(func() []example {
	all := legacyExamples(reflect.TypeFor[v1alpha1.Config](), nil)

	for _, file := range []*encoder.FileDoc{
		block.GetFileDoc(), cluster.GetFileDoc(), containertypes.GetFileDoc(), cri.GetFileDoc(), extensions.GetFileDoc(), hardware.GetFileDoc(),
		k8s.GetFileDoc(), network.GetFileDoc(), runtime.GetFileDoc(), security.GetFileDoc(), storage.GetFileDoc(),
	} {
		for _, documented := range file.Structs {
			for _, each := range documented.Examples {
				if document, ok := each.GetValue().(config.Document); ok && rules.Protected(merge.IDOf(document), "") == nil {
					all = append(all, example{document.Kind(), encodeExample(document)})
				}
			}
		}
	}

	return all
})

func legacyExamples(t reflect.Type, path []string) (all []example) {
	documented, ok := reflect.TypeAssert[encoder.Documented](reflect.New(t))
	if !ok {
		return nil
	}

	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("yaml"), ",")
		below := append(slices.Clone(path), name)

		if field := documented.Doc().Field(i); field != nil {
			for _, each := range field.Examples {
				all = append(all, legacyExample(below, each.GetValue())...)
			}
		}

		if inner := t.Field(i).Type; inner.Kind() == reflect.Pointer && inner.Elem().Kind() == reflect.Struct {
			all = append(all, legacyExamples(inner.Elem(), below)...)
		}
	}

	return all
}

func legacyExample(path []string, value any) []example {
	var tree any
	if yaml.Unmarshal([]byte(encodeExample(value)), &tree) != nil {
		return nil
	}

	for _, name := range slices.Backward(path) {
		tree = map[string]any{name: tree}
	}

	patch := encodeExample(tree)

	loaded, err := merge.Load([]byte(patch))
	if err != nil {
		return nil
	}

	setsIdentity := func(leaf merge.Leaf) bool { return rules.Protected(leaf.ID, leaf.Pointer) != nil }
	if slices.ContainsFunc(merge.LeavesOf(loaded.Documents()[0].Document), setsIdentity) {
		return nil
	}

	return []example{{"/" + strings.Join(path, "/"), patch}}
}

func encodeExample(value any) string {
	encoded, err := encoder.NewEncoder(value, encoder.WithComments(encoder.CommentsDisabled)).Encode()
	if err != nil {
		panic(err)
	}

	return string(encoded)
}
