// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
)

// required lists the documents that a node needs. Without one, Talos falls back to the main document's legacy section.
var required = map[string]struct{ main, effect string }{
	k8s.KubeAuthenticationConfig:    {k8s.KubeAPIServerConfig, "the API server does not start without it"},
	k8s.KubeAuthorizerConfig:        {k8s.KubeAPIServerConfig, "the API server would no longer use this authorizer"},
	k8s.KubeAPIServerConfig:         {effect: "the API server would lose its version and settings"},
	k8s.KubeControllerManagerConfig: {effect: "the controller manager would lose its version and settings"},
	k8s.KubeSchedulerConfig:         {effect: "the scheduler would lose its version and settings"},
	k8s.KubeletConfig:               {effect: "the kubelet would lose its version and settings"},
	k8s.KubeNetworkConfig:           {effect: "the cluster's networks would not be known"},
}

// deletedDocument reports the deletion of a required document, unless a remaining document has its legacy section.
func deletedDocument(id merge.ID, remaining []config.Document) []Finding {
	row, ok := required[id.Kind]
	// Of the authorizers, only the two that Talos generates are required.
	if !ok || (id.Kind == k8s.KubeAuthorizerConfig && id.Name != "node" && id.Name != "rbac") {
		return nil
	}

	section := modern.Root(cmp.Or(row.main, id.Kind))

	if slices.ContainsFunc(remaining, func(document config.Document) bool { return len(legacySections(document, section)) > 0 }) {
		return nil
	}

	return []Finding{findingf(id, "", "%s: change it instead of removing it, or set %s %s in the same patch", row.effect, legacyID, section)}
}

// missingDocuments finds required documents that were deleted from the base config, or never added to it.
func (m *Machine) missingDocuments(documents []config.Document) []Finding {
	present := sets.New(xslices.Map(documents, merge.IDOf)...)

	var findings []Finding

	for _, document := range m.Base {
		if id := merge.IDOf(document); !present.Has(id) {
			findings = append(findings, deletedDocument(id, documents)...)
		}
	}

	// Other rules reject the documents themselves on a worker and before Talos 1.14.
	if len(findings) > 0 || !m.ControlPlane || !m.Talos.Contract().AtLeast(14) {
		return findings
	}

	return missingCompanions(documents)
}

// companions lists the documents that another one depends on, because they replace parts of the same legacy section.
var companions = map[string][]struct{ kind, example string }{
	k8s.KubeAPIServerConfig: {
		{k8s.KubeAuthenticationConfig, "one"},
		{k8s.KubeAuthorizerConfig, "those of the types Node and RBAC"},
	},
}

// missingCompanions finds a document that was added without those that it depends on.
func missingCompanions(documents []config.Document) []Finding {
	var findings []Finding

	for _, document := range documents {
		for _, needed := range companions[document.Kind()] {
			if !hasKind(documents, needed.kind) {
				findings = append(findings, findingf(merge.IDOf(document), "", "the API server does not start without a %s: "+
					"add %s, or let clusterctl ichor modernize move the legacy settings", needed.kind, needed.example))
			}
		}
	}

	return findings
}

// legacySections returns those of the pointers that are set, if the document is the legacy one.
func legacySections(document config.Document, pointers ...string) []string {
	if merge.IDOf(document) != legacyID {
		return nil
	}

	settings, err := toGenericMap(document)
	if err != nil {
		return nil
	}

	return xslices.Filter(pointers, func(pointer string) bool { return isSet(settings, pointer) })
}
