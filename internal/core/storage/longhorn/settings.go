// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"encoding/json"
	"maps"
	"strconv"
)

const (
	settingRebuildLimit      = "concurrent-replica-rebuild-per-node-limit"
	settingOverProvisioning  = "storage-over-provisioning-percentage"
	settingMinimalAvailable  = "storage-minimal-available-percentage"
	settingNodeSoftAffinity  = "replica-soft-anti-affinity"
	settingZoneSoftAffinity  = "replica-zone-soft-anti-affinity"
	settingDiskSoftAffinity  = "replica-disk-soft-anti-affinity"
	settingEmptyNodeSelector = "allow-empty-node-selector-volume"
	settingEmptyDiskSelector = "allow-empty-disk-selector-volume"
	settingOfflineRebuilding = "offline-replica-rebuilding"
	settingDrainPolicy       = "node-drain-policy"
	settingDetachOnCordon    = "detach-manually-attached-volumes-when-cordoned"
	settingAutoSalvage       = "auto-salvage"
)

// settingDefaults are from longhorn-manager, types/setting.go.
var settingDefaults = map[string]string{
	settingRebuildLimit: "5", settingOverProvisioning: "100", settingMinimalAvailable: "25", settingAutoSalvage: "true",
	settingZoneSoftAffinity: "true", settingDiskSoftAffinity: "true", settingEmptyNodeSelector: "true", settingEmptyDiskSelector: "true",
}

type settings struct{ v1, v2 engineSettings }

type engineSettings map[string]string

func newSettings(all []Setting) settings {
	s := settings{v1: maps.Clone(settingDefaults), v2: maps.Clone(settingDefaults)}

	for _, setting := range all {
		// Since Longhorn 1.10, a value may be a JSON object with one value for each data engine.
		var value struct{ V1, V2 string }
		if json.Unmarshal([]byte(setting.Value), &value) != nil {
			value.V1 = setting.Value
			value.V2 = setting.Value
		}

		if value.V1 != "" {
			s.v1[setting.Name] = value.V1
		}

		if value.V2 != "" {
			s.v2[setting.Name] = value.V2
		}
	}

	return s
}

func (s settings) of(dataEngine string) engineSettings {
	if dataEngine == dataEngineV2 {
		return s.v2
	}

	return s.v1
}

func (s engineSettings) number(name string) int64 {
	n, _ := strconv.ParseInt(s[name], 10, 64) // Longhorn's webhook validates the value.

	return n
}

// enabled returns a boolean setting, unless the volume overrides it with "enabled" or "disabled".
func (s engineSettings) enabled(name, override string) bool {
	return override == "enabled" || (override != "disabled" && s[name] == "true")
}
