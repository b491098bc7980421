// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/form"
)

type tryView struct {
	// Kind is the document kind of the form. It is empty for a pasted patch.
	Kind  string
	Kinds []string
	Form  form.Field
}

func (s *server) documentSchema() *apiextensions.JSONSchemaProps {
	return s.Rules.Schema(bootstrapv1.GroupVersion.WithKind(fleet.KindPatch)).Properties["spec"].Properties["documents"].Items.Schema
}

// kindSchema returns the schema of a Talos document kind in a TalosConfigPatch, or nil for an unknown kind.
func (s *server) kindSchema(kind string) *apiextensions.JSONSchemaProps {
	if schema, ok := s.documentSchema().Properties[machineconfigv1alpha1.DocumentKind(kind).FieldName()]; ok {
		return &schema
	}

	return nil
}

func (s *server) tryPage(r *request) page {
	kinds := xslices.Map(s.documentSchema().Properties["kind"].Enum, func(kind apiextensions.JSON) string { return fmt.Sprint(kind) })
	slices.Sort(kinds)

	view := tryView{Kind: r.query("kind"), Kinds: kinds}

	if view.Kind != "" {
		schema := s.kindSchema(view.Kind)
		if schema == nil {
			return notFound(fmt.Sprintf("A patch has no document kind %s.", view.Kind), nil)
		}

		view.Form = form.New(schema)
	}

	return page{Template: "try", Title: "Try a change on " + r.cluster.Name, Tab: "try", Static: true, View: view}
}

// tryResult previews a submitted patch. The response omits the form, whose values may be secrets.
func (s *server) tryResult(r *request) page {
	t := &trial{server: s, request: r}
	result := page{Template: "tried", Title: "Preview for " + r.cluster.Name, Tab: "try", Static: true, View: &t.view}

	if err := r.ParseForm(); err != nil {
		t.fail("", fmt.Sprintf("The form is malformed or larger than %d MiB", maxBody>>20))
		result.status = http.StatusBadRequest

		return result
	}

	select {
	case s.previewSlot <- struct{}{}:
		defer func() { <-s.previewSlot }()

		t.run()
	case <-r.Context().Done():
	}

	return result
}
