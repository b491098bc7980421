// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"strconv"
	"time"
)

// Names of settings.
const (
	SettingAutoSalvage              = "auto-salvage"
	SettingClusterAutoscaler        = "kubernetes-cluster-autoscaler-enabled"
	SettingDetachWhenCordoned       = "detach-manually-attached-volumes-when-cordoned"
	SettingDisableCordonedNodes     = "disable-scheduling-on-cordoned-node"
	SettingV2DataEngine             = "v2-data-engine"
	SettingConcurrentRebuildPerNode = "concurrent-replica-rebuild-per-node-limit"
	SettingCreateDefaultDiskLabeled = "create-default-disk-labeled-nodes"
	SettingDefaultDataPath          = "default-data-path"
	SettingEngineReplicaTimeout     = "engine-replica-timeout"
	SettingNodeDrainPolicy          = "node-drain-policy"
	SettingOfflineRebuilding        = "offline-replica-rebuilding"
	SettingReplenishmentWait        = "replica-replenishment-wait-interval"
	SettingReplicaSoftAffinity      = "replica-soft-anti-affinity"
	SettingReplicaZoneSoftAffinity  = "replica-zone-soft-anti-affinity"
	SettingMinimalAvailable         = "storage-minimal-available-percentage"
	SettingOverProvisioning         = "storage-over-provisioning-percentage"
	SettingReservedPercentage       = "storage-reserved-percentage-for-default-disk"
)

// The values of node-drain-policy.
const (
	DrainAlwaysAllow        = "always-allow"
	DrainEvict              = "block-for-eviction"
	DrainEvictIfLastReplica = "block-for-eviction-if-contains-last-replica"
	DrainAllowIfStopped     = "allow-if-replica-is-stopped"
	DrainBlockIfLastReplica = "block-if-contains-last-replica"
)

// DefaultSettings holds the default of each setting that the simulation knows. Source: Longhorn 1.12 documentation,
// references/settings, and longhorn-manager types/setting.go.
var DefaultSettings = map[string]string{
	SettingAutoSalvage:              "true",
	SettingClusterAutoscaler:        "false",
	SettingDetachWhenCordoned:       "false",
	SettingDisableCordonedNodes:     "true",
	SettingV2DataEngine:             "false",
	SettingConcurrentRebuildPerNode: "5",
	SettingCreateDefaultDiskLabeled: "false",
	SettingDefaultDataPath:          "/var/lib/longhorn/",
	SettingEngineReplicaTimeout:     "8",
	SettingNodeDrainPolicy:          DrainBlockIfLastReplica,
	SettingOfflineRebuilding:        "false",
	SettingReplenishmentWait:        "600",
	SettingMinimalAvailable:         "25",
	SettingOverProvisioning:         "100",
	SettingReservedPercentage:       "30",

	// Ichor reads these settings, but the simulation always behaves as with their defaults.
	SettingReplicaSoftAffinity:         "false",
	SettingReplicaZoneSoftAffinity:     "true",
	"replica-disk-soft-anti-affinity":  "true",
	"allow-empty-disk-selector-volume": "true",
	"allow-empty-node-selector-volume": "true",
}

func (s *State) setting(name string) string { return cmp.Or(s.Settings[name], DefaultSettings[name]) }

func (s *State) on(name string) bool { return s.setting(name) == "true" }

// number returns a numeric setting. An invalid value, which Longhorn's webhook would reject, counts as zero.
func (s *State) number(name string) int64 {
	n, _ := strconv.ParseInt(s.setting(name), 10, 64)

	return n
}

func (s *State) seconds(name string) time.Duration {
	return time.Duration(s.number(name)) * time.Second
}
