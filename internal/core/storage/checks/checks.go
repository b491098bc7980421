// SPDX-License-Identifier: Apache-2.0

// Package checks registers every storage system that protects a node, and applies spec.nodeOperations.storageChecks.
//
// It reads through a storage.Source. The controllers and the CLI may import it.
package checks

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
	"github.com/maesh-dev/ichor/internal/core/storage/localvolume"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// System is a storage system that a field of storageChecks can relax. It describes its data, for the warning.
type System interface {
	storage.System

	// AtStake says what is at risk without the check, or returns "" if the cluster does not use the system.
	AtStake() (string, error)

	// Stored names what the node may store, unless given up. It runs no commands, so it works on an etcd snapshot.
	Stored(storage.Request) ([]string, error)
}

// Inputs are what the systems of one decision read.
type Inputs struct {
	// Longhorn comes from the caller, who knows whether a cached state will do. Nil makes its verdicts unknown.
	Longhorn *longhorn.State

	Source storage.Source
	Now    time.Time

	// RollCall confirms the copies that a verdict counts. Only a caller that disrupts nothing may leave it nil.
	RollCall storage.RollCall
}

func (in Inputs) longhorn() *longhorn.State {
	return cmp.Or(in.Longhorn, longhorn.Incomplete("Ichor has not read Longhorn"))
}

// Check is one registered system.
type Check struct {
	// Field is its field in storageChecks. It is empty for a system that follows the policy of a TalosStorage instead.
	Field string
	Mode  controlplanev1.StorageCheckMode

	open func(Inputs) storage.System

	// describe is set if Field is.
	describe func(Inputs) System
}

func configurable(field string, mode controlplanev1.StorageCheckMode, open func(Inputs) System) Check {
	return Check{Field: field, Mode: mode, open: func(in Inputs) storage.System { return open(in) }, describe: open}
}

// List is a selection of checks.
type List []Check

// CephField is the Field of the check of Ceph.
const CephField = "ceph"

const pooledReboots = "pooledReboots"

// All returns every check, each with its mode from the settings.
func All(settings controlplanev1.StorageChecks) List {
	pooled := controlplanev1.StorageCheckEnforce
	if settings.PooledReboots == controlplanev1.AllowPooledReboots {
		pooled = controlplanev1.StorageCheckIgnore
	}

	return List{
		{open: func(in Inputs) storage.System { return in.longhorn() }},
		configurable("localVolumes", settings.LocalVolumes, func(in Inputs) System { return localvolume.New(in.Source, settings) }),
		configurable(CephField, settings.Ceph, func(in Inputs) System { return ceph.New(in.Source, in.Now) }),
		configurable(pooledReboots, pooled, func(in Inputs) System { return localvolume.Pooled{Volumes: localvolume.New(in.Source, settings)} }),
	}
}

// Configurable returns the checks that have a field in storageChecks.
func (l List) Configurable() List {
	return xslices.Filter(l, func(c Check) bool { return c.Field != "" })
}

// Enforced returns the checks that block disruptions, which are all that the user has not relaxed. With storageSafety
// Off, that leaves those that a TalosStorage asks for.
func Enforced(tcp *controlplanev1.TalosControlPlane) List {
	return inMode(tcp, controlplanev1.StorageCheckEnforce)
}

// OfDeletions returns the checks that apply to deleting a Machine: all but the one that blocks only reboots.
func (l List) OfDeletions() List {
	return slices.DeleteFunc(slices.Clone(l), func(c Check) bool { return c.Field == pooledReboots })
}

// Advisory returns the checks that only warn.
func Advisory(tcp *controlplanev1.TalosControlPlane) List {
	return inMode(tcp, controlplanev1.StorageCheckWarn)
}

func inMode(tcp *controlplanev1.TalosControlPlane, mode controlplanev1.StorageCheckMode) List {
	spec := &tcp.Spec.NodeOperations
	settings := spec.StorageChecks

	// With a gate or a hook, the user decides when pooled volumes are rebuilt.
	if len(spec.Gates) > 0 || spec.Hooks.BeforeDrain.IsDefined() || spec.Hooks.AfterReboot.IsDefined() {
		settings.PooledReboots = controlplanev1.AllowPooledReboots
	}

	return xslices.Filter(All(settings), func(c Check) bool {
		off := c.Field != "" && spec.StorageSafety == controlplanev1.StorageSafetyOff

		return !off && cmp.Or(c.Mode, controlplanev1.StorageCheckEnforce) == mode
	})
}

// Open returns the systems for one decision. They read the cluster when they are first asked.
func (l List) Open(in Inputs) storage.Systems {
	if in.RollCall == nil {
		return xslices.Map(l, func(c Check) storage.System { return c.open(in) })
	}

	once := in.RollCall.Once()

	return xslices.Map(l, func(c Check) storage.System { return storage.Confirmed{System: c.open(in), RollCall: once} })
}

// Cluster is Open for deletions and resets, which also need the cluster's Nodes.
func (l List) Cluster(in Inputs) storage.Cluster {
	cluster := in.longhorn().Cluster()

	if suppliesNodes := len(cluster.Systems) > 0; !suppliesNodes && len(l.Configurable()) > 0 {
		nodes, err := in.Source.Nodes()
		cluster.Nodes = nodes
		cluster.NodesKnown = err == nil
	}

	cluster.Systems = l.Open(in)

	return cluster
}

// AtStake describes the data of each configurable system that the cluster uses, with the setting that protects it.
func (l List) AtStake(source storage.Source, now time.Time) ([]string, error) {
	var (
		messages []string
		errs     []error
	)

	for _, c := range l.Configurable() {
		message, err := c.describe(Inputs{Source: source, Now: now}).AtStake()
		errs = append(errs, err)

		if message != "" {
			messages = append(messages, fmt.Sprintf("%s; to protect the data, set spec.nodeOperations.storageChecks.%s to Enforce on the TalosControlPlane", message, c.Field))
		}
	}

	return messages, errors.Join(errs...)
}

// LostWith names what the configurable systems may lose if the nodes of all requests are erased at once.
func (l List) LostWith(requests []storage.Request, source storage.Source, now time.Time) ([]string, error) {
	var lost []string

	for _, c := range l.Configurable() {
		system := c.describe(Inputs{Source: source, Now: now})

		for _, request := range requests {
			stored, err := system.Stored(request)
			if err != nil {
				return nil, err
			}

			lost = append(lost, stored...)
		}
	}

	slices.Sort(lost)

	return slices.Compact(lost), nil
}
