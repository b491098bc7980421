// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"path/filepath"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/checkout"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// checkAge rejects a folder that would revert edits of the last applied one, unless --revert is set. It returns the
// objects whose newer version is unknown: all that differ, if the state came from elsewhere without a history.
func (r *run) checkAge(ctx context.Context) (conflicting []string, err error) {
	history := r.State.AppliedHistory()
	folder := r.checkout()
	differing := history.Differing(folder)

	if r.Revert || len(differing) == 0 {
		return nil, nil
	}

	if unrecorded := r.State.History.Edits == 0; unrecorded && r.State.Foreign {
		return differing, nil
	}

	missing := history.Compare(folder, checkout.Directory(r.Folder.Path).RelationTo(ctx, history.Origin))
	if len(missing.Undone) > 0 {
		return nil, refusef("nothing was applied: %s is older than the folder that was applied last, and would revert edits of %s: "+
			"update it, for example with git pull once those edits are pushed. To revert them on purpose, add --revert", r.Folder.Path, prose.Names(missing.Undone))
	}

	return missing.Conflicting, nil
}

// recordFolder records the folder in the state as the last applied one. The caller saves the state.
func (r *run) recordFolder(ctx context.Context, c *changes) {
	history := r.State.AppliedHistory()
	history.Record(r.checkout(), checkout.Directory(r.Folder.Path).Origin(ctx))

	r.State.History = history
	r.State.Objects = c.entries
	r.State.Addresses = addressesIn(r.Folder.Set)
}

func addressesIn(set *manifest.Set) (addresses []string) {
	for _, host := range set.TalosHosts {
		addresses = append(addresses, host.Spec.Address)
	}

	return addresses
}

// checkout returns the digests of the folder's objects. An object that may be missing from the folder, such as one of
// the secrets file, gets its last applied digest, so that it counts as unchanged.
func (r *run) checkout() checkout.Folder {
	path, _ := filepath.Abs(r.Folder.Path) // The folder has just been read.
	folder := checkout.Folder{ID: local.Digest([]string{r.Share.Name, path}), Digests: map[string]string{}}

	for _, entry := range r.State.Objects {
		if entry.Keep && !appliedOnce(entry) {
			folder.Digests[entry.Ref.String()] = entry.Digest
		}
	}

	for _, each := range r.Folder.manifests {
		if !appliedOnce(each.Entry) {
			folder.Digests[each.Ref.String()] = each.Digest
		}
	}

	return folder
}
