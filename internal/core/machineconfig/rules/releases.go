// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/storage"
	"k8s.io/apiserver/pkg/apis/apiserver"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// rejectedByRelease finds what the machine's Talos release rejects, although the linked machinery accepts it.
func (m *Machine) rejectedByRelease(documents []config.Document) []Finding {
	return slices.Concat(m.directoryMounts(documents), m.volumeIDSelectors(documents), m.otherClockDevices(documents), m.webhookFiles(documents))
}

func (m *Machine) directoryMounts(documents []config.Document) []Finding {
	var findings []Finding

	for _, volume := range merge.FindAll[*block.UserVolumeConfigV1Alpha1](documents) {
		if volume.Type().ValueOrZero().String() == "directory" && !volume.MountSpec.IsZero() && !m.TalosAssumed && !m.Talos.Since("v1.14.0-rc.2") {
			findings = append(findings, findingf(merge.IDOf(volume), "/mount", "needs Talos v1.14.0 or newer for a directory, and the machine runs %s: "+
				"remove mount, or set it together with that version", m.Talos))
		}
	}

	return findings
}

var volumeIDVariable = regexp.MustCompile(`\bvolume_id\b`)

func (m *Machine) volumeIDSelectors(documents []config.Document) []Finding {
	var findings []Finding

	check := func(document config.Document, selector cel.Expression) {
		if !m.TalosAssumed && volumeIDVariable.MatchString(selector.String()) && !m.Talos.Since("v1.14.1") {
			findings = append(findings, findingf(merge.IDOf(document), "/provisioning/volumeSelector/match",
				"volume_id needs Talos v1.14.1 or newer, and the machine runs %s: select by the partition label, or upgrade the machine first", m.Talos))
		}
	}

	for _, document := range documents {
		switch typed := document.(type) {
		case *storage.RAIDArrayConfigV1Alpha1:
			check(typed, typed.ProvisioningSpec.RAIDVolumeSelector.Match)
		case *storage.LVMVolumeGroupConfigV1Alpha1:
			check(typed, typed.ProvisioningSpec.VolumeSelector.Match)
		}
	}

	return findings
}

var clockDevice = regexp.MustCompile(`^/dev/ptp[^/]*$`)

// otherClockDevices finds PTP devices not named /dev/ptp*, which newer Talos rejects. In the legacy list of time
// servers, an entry that is a path names a PTP device.
func (m *Machine) otherClockDevices(documents []config.Document) []Finding {
	var findings []Finding

	check := func(id merge.ID, pointer string, devices []string) {
		for i, device := range devices {
			if strings.HasPrefix(device, "/") && !clockDevice.MatchString(device) && m.Talos.Since("v1.14.3", "v1.13.11") {
				findings = append(findings, findingf(id, fmt.Sprintf("%s/%d", pointer, i),
					"is not directly in /dev with a name that starts with ptp, so Talos %s rejects it: use a path such as /dev/ptp0 or /dev/ptp_kvm", m.Talos))
			}
		}
	}

	machine, _ := merge.Legacy(documents)
	check(legacyID, "/machine/time/servers", orEmpty(machine.MachineTime).TimeServers)

	if document, ok := merge.Find[*network.TimeSyncConfigV1Alpha1](documents); ok {
		check(merge.IDOf(document), "/ptp/devices", orEmpty(document.TimePTP).Devices)
	}

	return findings
}

// noWebhookFilesMinor is the Talos minor from which the API server's documents cannot name a webhook's kubeconfig file.
const noWebhookFilesMinor = 15

// webhookFiles finds the file-based webhook settings that Talos 1.15 rejects, except in the legacy document.
func (m *Machine) webhookFiles(documents []config.Document) []Finding {
	if m.Talos.Minor() < noWebhookFilesMinor {
		return nil
	}

	findings := xslices.Map(kubeconfigFiles(documents), func(at address) Finding {
		return at.findingf("is KubeConfigFile, which Talos %s rejects: remove the document, or keep the machine on Talos 1.14", m.Talos)
	})

	if server, ok := merge.Find[*k8s.KubeAPIServerConfigV1Alpha1](documents); ok {
		for _, flag := range slices.Sorted(maps.Keys(server.ExtraArgs())) {
			if strings.HasPrefix(flag, "authentication-token-webhook-") {
				findings = append(findings, findingf(merge.IDOf(server), "/extraArgs/"+jsonpointer.Escape(flag),
					"is a flag that Talos %s rejects: remove it and authenticate with a KubeAuthenticationConfig, or keep the machine on Talos 1.14", m.Talos))
			}
		}
	}

	return findings
}

// hiddenKubeconfigs finds KubeConfigFile authorizers before Talos 1.15, if the API server cannot mount their file.
func (m *Machine) hiddenKubeconfigs(documents []config.Document) []Finding {
	if _, ok := merge.Find[*k8s.KubeAPIServerConfigV1Alpha1](documents); !ok || m.Talos.Minor() >= noWebhookFilesMinor {
		return nil
	}

	return xslices.Map(kubeconfigFiles(documents), func(at address) Finding {
		return at.findingf("is KubeConfigFile, but a KubeAPIServerConfig mounts no file of yours into the API server's pod, " +
			"and Talos 1.15 rejects it: remove the document, or use cluster.apiServer with extraVolumes on contract v1.13")
	})
}

// kubeconfigFiles returns where a KubeAuthorizerConfig connects to its webhook through a file.
func kubeconfigFiles(documents []config.Document) []address {
	var found []address

	for _, authorizer := range merge.FindAll[*k8s.KubeAuthorizerConfigV1Alpha1](documents) {
		connection, _ := authorizer.AuthorizerWebhook.Object["connectionInfo"].(map[string]any)
		if connection["type"] == apiserver.AuthorizationWebhookConnectionInfoTypeKubeConfigFile {
			found = append(found, address{merge.IDOf(authorizer), "/webhook/connectionInfo/type"})
		}
	}

	return found
}
