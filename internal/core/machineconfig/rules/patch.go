// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/labels"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// CheckContent runs the rules that apply to what a patch contains rather than to the merged config. The secrets are the
// pointers of values that came from Secrets.
func CheckContent(patch *merge.Patch, secrets []string, role bootstrapv1.MachineRole) []Finding {
	findings := slices.Concat(
		tag(InvalidValue, badNames(patch)),
		tag(PlaintextSecret, plainSecrets(patch, secrets)),
		tag(InlineManifest, badManifests(patch)),
		tag(PossibleSecret, namedSecrets(patch, secrets)),
		tag(AnonymousAuth, anonymousRequests(patch)),
		tag(ConflictingForms, duplicateManifestKeys(patch)),
	)

	for _, part := range patch.Documents() {
		if part.Document != nil && role == bootstrapv1.MachineRoleWorker {
			findings = append(findings, tag(ControlPlaneOnly, ignoredOnWorkers(part.Document))...)
		}
	}

	return findings
}

// CheckDeletion checks one deletion of a patch, given the documents of the same patch.
func CheckDeletion(id merge.ID, pointer string, documents []config.Document) []Finding {
	if err := forbiddenDeletion(id, pointer); err != nil {
		return []Finding{{Rule: ClusterSecret, Document: id, Field: pointer, Err: err}}
	}

	if pointer != "" {
		return nil
	}

	return tag(RequiredDocument, deletedDocument(id, documents))
}

// CheckDocument finds the problems in one patch document that no other patch can fix. It deducts the length of the
// document's CEL expressions from budget, which starts at ExpressionBudget for each patch.
func CheckDocument(document config.Document, budget *int) []Finding {
	return checkAlone(document, func(merged *merge.Config) []Finding {
		var findings []Finding

		for _, settings := range nodeSettingsOf(merged) {
			findings = slices.Concat(findings,
				badEntries(settings, "labels", settings.labels, labels.Validate),
				badEntries(settings, "annotations", settings.annotations, labels.ValidateAnnotations),
				badEntries(settings, "taints", settings.taints, labels.ValidateTaints),
				tag(LonghornSetting, longhornFindings(settings)),
			)
		}

		// The platform is unknown here, so platform-specific checks are off.
		return slices.Concat(findings, valueRules(merged, false, false), tag("", badExpressions(document, budget)))
	})
}

// CheckForWorkers finds control-plane documents and labels that a worker's kubelet may not set.
func CheckForWorkers(document config.Document) []Finding {
	return checkAlone(document, func(merged *merge.Config) []Finding {
		findings := controlPlaneOnly(merged)
		for _, settings := range nodeSettingsOf(merged) {
			findings = append(findings, tag(RestrictedLabel, forbiddenLabels(settings))...)
		}

		return findings
	})
}

// CheckWorkerTaints checks the node taints in a patch document for workers that run the given Talos version.
func CheckWorkerTaints(document config.Document, talos version.Talos) []Finding {
	return checkAlone(document, func(merged *merge.Config) []Finding {
		return xslices.FlatMap(nodeSettingsOf(merged), func(settings nodeSettings) []Finding { return workerTaints(settings, talos) })
	})
}

// checkAlone runs a check on a config of only this document. It returns nil if Talos cannot build such a config.
func checkAlone(document config.Document, check func(*merge.Config) []Finding) []Finding {
	provider, err := container.New(document)
	if err != nil {
		return nil
	}

	findings := check(merge.New(provider))
	sortFindings(findings)

	return findings
}

// controlPlaneSections are the legacy settings that Talos accepts on a worker and ignores.
var controlPlaneSections = []string{
	"/cluster/adminKubeconfig", "/cluster/allowSchedulingOnControlPlanes", "/cluster/allowSchedulingOnMasters", "/cluster/apiServer",
	"/cluster/controllerManager", "/cluster/coreDNS", "/cluster/externalCloudProvider/manifests", "/cluster/extraManifestHeaders",
	"/cluster/extraManifests", "/cluster/inlineManifests", "/cluster/proxy", "/cluster/scheduler", "/machine/controlPlane",
}

func ignoredOnWorkers(document config.Document) []Finding {
	return xslices.Map(legacySections(document, controlPlaneSections...), func(pointer string) Finding {
		return findingf(legacyID, pointer, "has no effect on workers: move it to a patch for control-plane machines")
	})
}

// variableReference matches ${NAME}, with or without a default value.
var variableReference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)(?::?[-=?][^}]*)?\}`)

// UnfilledVariables finds values with ${NAME}. It skips multi-line values, which are often scripts, unless multiline.
func UnfilledVariables(document config.Document, multiline bool) []Finding {
	var findings []Finding

	for _, leaf := range merge.LeavesOf(document) {
		text := leaf.Value.Reveal()

		match := variableReference.FindStringSubmatch(text)
		if match == nil || (!multiline && strings.Contains(text, "\n")) {
			continue
		}

		name := "the variable ${" + match[1] + "}"
		if leaf.Value.Secret() && match[0] != text {
			name = "a ${...} variable" // the match may be part of a real password
		}

		findings = append(findings, findingf(leaf.ID, leaf.Pointer, "contains %s, which neither Ichor nor Talos substitutes: "+
			"replace it, unless another tool does so later", name))
	}

	return tag(UnfilledVariable, findings)
}
