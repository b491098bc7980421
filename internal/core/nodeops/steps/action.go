// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Action is one change to a node or to the workload cluster. The executor performs it and passes the Result to After.
//
//sumtype:decl
type Action interface{ isAction() }

// These actions can be repeated.
type (
	// Pull pulls the images of the work. Before an upgrade, it also tests what else the next boot needs. Afresh first
	// removes the copies that an earlier attempt has pulled. WithCanary starts the canary pod meanwhile.
	Pull struct{ Afresh, WithCanary bool }

	// EvictReplicas asks Longhorn to move the node's replicas.
	EvictReplicas struct{}

	// Drain cordons the Node and evicts the pods that are due.
	Drain struct{}

	// MoveVIP makes the node hand its virtual IPs to another one. WithLeadership first moves etcd leadership, because the
	// election runs in etcd and favors a leader that its peers cannot reach.
	MoveVIP struct{ WithLeadership bool }

	// RestartKubelet restarts the kubelet, so that it registers its Node again, and starts the static pods that it has rejected.
	RestartKubelet struct{}

	// DropFallback keeps Talos from booting the previous image by itself, if need be by installing the new image over it.
	DropFallback struct{}

	// Confirm persists the config that the node is trying.
	Confirm struct{}

	// Undo ends try mode by applying the node's persistent config.
	Undo struct{}

	// Revert applies and persists the config of the work, without try mode.
	Revert struct{}

	// SyncManifests applies changed manifests to the cluster and reverts the objects of an undone change, as History.Sync specifies.
	SyncManifests struct{}

	// Restore uncordons the Node and ends the eviction of its Longhorn replicas.
	Restore struct{}

	// StartHook creates a hook's Job. The stored record determines its name, so a second call creates no second Job.
	StartHook struct{ Hook nodeops.Hook }

	// StopHook deletes the Job of HookBeforeDrain and its Pods.
	StopHook struct{}

	// StartCanary creates the missing Jobs of the canary's current run.
	StartCanary struct{ WithoutPeer bool }

	// StopCanary deletes the Jobs of the canary's current run.
	StopCanary struct{}

	// HandOver moves etcd leadership and the virtual IPs to another node.
	HandOver struct{}

	// PauseRebuilds tells storage systems how long to wait for the node before they rebuild its data. Zero undoes that.
	PauseRebuilds struct{ Wait time.Duration }
)

// These actions must not be repeated. The executor stores the Decision's state first, and only the manager whose write
// succeeds calls the node.
type (
	// Install installs the image for the next boot.
	Install struct{}

	// Reboot stages the config, if any, and reboots the node. For ImpactLegacyUpgrade it calls Talos' Upgrade, which also installs.
	Reboot struct{}

	// PowerOff does what HandOver does, and shuts the node down.
	PowerOff struct{}

	// RebootAgain only reboots the node.
	RebootAgain struct{}

	// Try applies the config in try mode. Talos undoes it after the timeout, even if no manager runs.
	Try struct{ Timeout time.Duration }

	// Rollback makes the other boot entry the default, and boots it. A second call would undo that.
	Rollback struct{}
)

// actionIs reports whether the action is of type T. It is false for a nil action.
func actionIs[T Action](action Action) bool {
	_, ok := action.(T)

	return ok
}

func (Pull) isAction()           {}
func (EvictReplicas) isAction()  {}
func (Drain) isAction()          {}
func (MoveVIP) isAction()        {}
func (DropFallback) isAction()   {}
func (Confirm) isAction()        {}
func (Undo) isAction()           {}
func (Revert) isAction()         {}
func (SyncManifests) isAction()  {}
func (Restore) isAction()        {}
func (StartHook) isAction()      {}
func (StopHook) isAction()       {}
func (StartCanary) isAction()    {}
func (StopCanary) isAction()     {}
func (Install) isAction()        {}
func (Reboot) isAction()         {}
func (Try) isAction()            {}
func (Rollback) isAction()       {}
func (RebootAgain) isAction()    {}
func (RestartKubelet) isAction() {}
func (HandOver) isAction()       {}
func (PauseRebuilds) isAction()  {}
func (PowerOff) isAction()       {}
