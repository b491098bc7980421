// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"bytes"
	"maps"
	"regexp"

	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// This file defines what belongs to the infrastructure provider, and so is neither an input of a config nor drift.

// providerLabels are those that a provider changes on a running Machine. Cluster API copies them to the Node itself.
var providerLabels = []string{
	nodeLabelPrefix + "esxi-host", // Source: cluster-api-provider-vsphere, ESXiHostInfoLabel.
}

// ownLabels returns the machine's labels without providerLabels, which the infrastructure provider changes. One is kept
// if the node's config has the same value. With another value, Talos and Cluster API would overwrite each other on the
// Node.
func (in *Input) ownLabels() map[string]string {
	labels := in.Machine.Labels

	for _, key := range providerLabels {
		if value, set := labels[key]; set && in.Machine.Kind == KindMachine && !in.runsLabel(key, value) {
			labels = maps.Clone(labels)
			delete(labels, key)
		}
	}

	return labels
}

func (in *Input) runsLabel(key, value string) bool {
	documents := in.runningDocuments()
	machine, _ := merge.Legacy(documents)
	labels := machine.MachineNodeLabels

	if node, found := merge.Find[*k8s.KubeNodeConfigV1Alpha1](documents); found {
		labels = node.LabelsConfig
	}

	running, set := labels[key]

	return set && running == value
}

// Tinkerbell replaces it everywhere in the bootstrap data (cluster-api-provider-tinkerbell, ensureHardwareUserData).
var (
	providerIDPlaceholder = []byte("PROVIDER_ID")
	substitutedProviderID = regexp.MustCompile(`tinkerbell://[a-z0-9-]+/[a-z0-9.-]+`)
)

// WithProviderID replaces PROVIDER_ID in a rendered config with the Machine's provider ID, as Tinkerbell does. While
// providerID is still empty, it takes the ID from the running config. Nothing is replaced if the running config has the
// placeholder too.
func WithProviderID(rendered, running []byte, providerID string) []byte {
	if !bytes.Contains(rendered, providerIDPlaceholder) || bytes.Contains(running, providerIDPlaceholder) {
		return rendered
	}

	source := []byte(providerID)
	if providerID == "" {
		source = running
	}

	if id := substitutedProviderID.Find(source); id != nil {
		return bytes.ReplaceAll(rendered, providerIDPlaceholder, id)
	}

	return rendered
}
