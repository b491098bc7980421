// SPDX-License-Identifier: Apache-2.0

package ceph

import "regexp"

// AppLabel tells Rook's Deployments and pods apart.
const AppLabel = appLabel

func apps(pattern string) *regexp.Regexp { return regexp.MustCompile("^(" + pattern + ")$") }

var (
	operatorApps = apps(operatorApp)
	gatewayApps  = apps("rook-ceph-(rgw|nfs|mds)")
	pluginApps   = apps(`csi-(rbd|cephfs)plugin-provisioner|.*\.csi\.ceph\.com-ctrlplugin`)
	osdApps      = apps(osdApp)
	monitorApps  = apps(monitorApp)
	managerApps  = apps("rook-ceph-mgr")
)

// StopOrder and StartOrder match the values of AppLabel, in the order in which their Deployments are scaled to zero and
// back. The operator would scale the others up again. Source: Rook, Documentation/Upgrade/node-maintenance.md.
var (
	StopOrder  = []*regexp.Regexp{operatorApps, gatewayApps, pluginApps, osdApps, monitorApps, managerApps}
	StartOrder = []*regexp.Regexp{monitorApps, managerApps, osdApps, gatewayApps, pluginApps, operatorApps}
)
