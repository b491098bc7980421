// SPDX-License-Identifier: Apache-2.0

// Package checks registers the storage systems that Ichor only reads, and applies spec.nodeOperations.storageChecks.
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
)

// System is a storage system that can describe its data.
type System interface {
	storage.System

	// AtStake says what is at risk without the check, or returns "" if the cluster does not use the system.
	AtStake() (string, error)

	// Stored names what the node may store, unless given up. It runs no commands, so it works on an etcd snapshot.
	Stored(storage.Request) ([]string, error)
}

// Check is one registered system.
type Check struct {
	// Field is its field in storageChecks.
	Field string
	Mode  controlplanev1.StorageCheckMode

	open func(storage.Source, time.Time) System
}

// List is a selection of checks.
type List []Check

const pooledReboots = "pooledReboots"

// All returns every check, each with its mode from the settings.
func All(settings controlplanev1.StorageChecks) List {
	pooled := controlplanev1.StorageCheckEnforce
	if settings.PooledReboots == controlplanev1.AllowPooledReboots {
		pooled = controlplanev1.StorageCheckIgnore
	}

	return List{
		{"localVolumes", settings.LocalVolumes, func(s storage.Source, _ time.Time) System { return localvolume.New(s, settings) }},
		{"ceph", settings.Ceph, func(s storage.Source, now time.Time) System { return ceph.New(s, now) }},
		{pooledReboots, pooled, func(s storage.Source, _ time.Time) System {
			return localvolume.Pooled{Volumes: localvolume.New(s, settings)}
		}},
	}
}

// Enforced returns the checks that block disruptions, which are all that the user has not relaxed.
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
	if spec.StorageSafety == controlplanev1.StorageSafetyOff {
		return nil
	}

	settings := spec.StorageChecks

	// With a gate or a hook, the user decides when pooled volumes are rebuilt.
	if len(spec.Gates) > 0 || spec.Hooks.BeforeDrain.IsDefined() || spec.Hooks.AfterReboot.IsDefined() {
		settings.PooledReboots = controlplanev1.AllowPooledReboots
	}

	return slices.DeleteFunc(All(settings), func(c Check) bool { return cmp.Or(c.Mode, controlplanev1.StorageCheckEnforce) != mode })
}

// Open returns the systems for one decision. They read the cluster when they are first asked.
func (l List) Open(source storage.Source, now time.Time) storage.Systems {
	return xslices.Map(l, func(c Check) storage.System { return c.open(source, now) })
}

// AtStake describes the data of each system that the cluster uses, with the setting that protects it.
func (l List) AtStake(source storage.Source, now time.Time) ([]string, error) {
	var (
		messages []string
		errs     []error
	)

	for _, c := range l {
		message, err := c.open(source, now).AtStake()
		errs = append(errs, err)

		if message != "" {
			messages = append(messages, fmt.Sprintf("%s; to protect the data, set spec.nodeOperations.storageChecks.%s to Enforce on the TalosControlPlane", message, c.Field))
		}
	}

	return messages, errors.Join(errs...)
}

// LostWith names what may be lost if the nodes of all requests are erased at once.
func (l List) LostWith(requests []storage.Request, source storage.Source, now time.Time) ([]string, error) {
	var lost []string

	for _, c := range l {
		system := c.open(source, now)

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
