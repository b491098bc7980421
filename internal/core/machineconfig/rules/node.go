// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	kubeletapis "k8s.io/kubelet/pkg/apis"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// longhornAnnotations holds validators for annotations that Longhorn silently ignores if any part is invalid.
var longhornAnnotations = map[string]func(string) error{
	storage.LonghornDisksConfigAnnotation: storage.CheckDisksConfig,
	storage.LonghornNodeTagsAnnotation:    storage.CheckNodeTags,
}

type nodeSettings struct {
	id                          merge.ID
	labels, annotations, taints map[string]string
	base                        string
}

func nodeSettingsOf(merged *merge.Config) []nodeSettings {
	machine, _ := merge.Legacy(merged.Documents())
	settings := []nodeSettings{{
		id:     legacyID,
		labels: machine.MachineNodeLabels, annotations: machine.MachineNodeAnnotations, taints: machine.MachineNodeTaints,
		base: "/machine/node",
	}}

	if document, ok := merge.Find[*k8s.KubeNodeConfigV1Alpha1](merged.Documents()); ok {
		settings = append(settings, nodeSettings{
			id:     merge.IDOf(document),
			labels: document.LabelsConfig, annotations: document.AnnotationsConfig, taints: document.TaintsConfig,
			base: "/",
		})
	}

	return settings
}

// finding locates an error at an entry, for example under "/machine/nodeLabels" (legacy) or "/labels" (modern).
func (n nodeSettings) finding(section, key string, err error) Finding {
	if n.id.Kind == merge.LegacyKind {
		section = strings.ToUpper(section[:1]) + section[1:]
	}

	return Finding{Document: n.id, Field: n.base + section + "/" + jsonpointer.Escape(key), Err: err}
}

var errForbiddenLabel = errors.New("a worker's kubelet may not set this label, so Talos would apply no labels: put it on the Machine if Cluster API syncs it (node-role.kubernetes.io, node-restriction.kubernetes.io), or use another prefix")

// forbiddenLabels finds labels that the NodeRestriction admission plugin forbids a worker's kubelet to set. Talos then
// applies no labels at all.
func forbiddenLabels(settings nodeSettings) []Finding {
	forbidden := xslices.Filter(slices.Sorted(maps.Keys(settings.labels)), forbiddenToKubelet)

	return xslices.Map(forbidden, func(key string) Finding { return settings.finding("labels", key, errForbiddenLabel) })
}

func forbiddenToKubelet(key string) bool {
	prefix, _, hasPrefix := strings.Cut(key, "/")
	if !hasPrefix {
		return false
	}

	within := func(domain string) bool { return prefix == domain || strings.HasSuffix(prefix, "."+domain) }

	reserved := within("kubernetes.io") || within("k8s.io")

	return within("node-restriction.kubernetes.io") || (reserved && !kubeletapis.IsKubeletLabel(key))
}

// maxEntries limits the number of invalid entries reported per map.
const maxEntries = 100

// badEntries validates each entry separately to identify the invalid ones.
func badEntries(settings nodeSettings, section string, entries map[string]string, check func(map[string]string) error) []Finding {
	if check(entries) == nil {
		return nil
	}

	var findings []Finding

	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if len(findings) >= maxEntries {
			break
		}

		for _, err := range flatten(check(map[string]string{key: entries[key]})) {
			findings = append(findings, settings.finding(section, key, err))
		}
	}

	return findings
}

// longhornFindings finds labels and annotations that Longhorn ignores as a whole.
func longhornFindings(settings nodeSettings) []Finding {
	var findings []Finding

	if value, ok := settings.labels[storage.LonghornCreateDiskLabel]; ok && value != "true" && value != "config" {
		findings = append(findings, settings.finding("labels", storage.LonghornCreateDiskLabel,
			fmt.Errorf("is %q, which Longhorn ignores: set true or config, or remove the label", value)))
	}

	for _, key := range slices.Sorted(maps.Keys(longhornAnnotations)) {
		if value, ok := settings.annotations[key]; ok {
			if err := longhornAnnotations[key](value); err != nil {
				findings = append(findings, settings.finding("annotations", key, err))
			}
		}
	}

	return findings
}

// workerTaints checks the taints of a worker. Since 1.14, Talos registers the Node with them. Earlier versions update
// the Node afterwards, which the NodeRestriction admission plugin forbids.
func workerTaints(settings nodeSettings, talos version.Talos) []Finding {
	rule := FirstBootTaint
	message := "a worker registers this taint at its first boot only; change it later through spec.taints of the Machine"
	if !talos.Contract().AtLeast(14) {
		rule = WorkerTaint
		message = "before Talos 1.14 the API server rejects this taint on a worker, and node labels can be lost with it: " +
			"use spec.taints of the Machine, or registerWithTaints in machine.kubelet.extraConfig"
	}

	keys := slices.Sorted(maps.Keys(settings.taints))

	return tag(rule, xslices.Map(keys, func(key string) Finding { return settings.finding("taints", key, errors.New(message)) }))
}

func unknownDiskFields(settings nodeSettings) []Finding {
	const key = storage.LonghornDisksConfigAnnotation

	return xslices.Map(storage.UnknownDiskFields(settings.annotations[key]), func(message string) Finding {
		return settings.finding("annotations", key, errors.New(message))
	})
}
