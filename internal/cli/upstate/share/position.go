// SPDX-License-Identifier: Apache-2.0

package share

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

const positionFile = "copy.json"

// position is how a state directory relates to the cluster's copy. It is zero for a state that was never shared.
type position struct {
	// Manager is the ID of the holder, and Version that of the last copy that this directory has read or written.
	Manager string         `json:"manager,omitempty"`
	Version holder.Version `json:"version,omitzero"`

	// Pending is the ID of a write whose result is unknown.
	Pending string `json:"pending,omitempty"`

	// Held is true if this directory wrote that copy or read it after its run had ended, and has not seen another since.
	Held bool `json:"held,omitempty"`

	// Ahead is true while this directory may have changes that the copy lacks.
	Ahead bool `json:"ahead,omitempty"`

	// Prevails is true if those changes install or reset a host. No copy, however new, can describe the cluster then.
	Prevails bool `json:"prevails,omitempty"`

	// Ended identifies the holder from which this state took over. An etcd restore can bring that record back.
	Ended string `json:"ended,omitempty"`
}

// isAt reports whether a record is the last one that this directory has read or written.
func (p *position) isAt(r holder.Record) bool {
	wrotePending := p.Pending != "" && r.Run.ID == p.Pending

	return r.ID == p.Manager && (r.Run.Version == p.Version || wrotePending)
}

// covers reports whether this state may replace a record: the last one that it has seen, an older one that an etcd
// restore has brought back, or any of the same manager if this state has installed or reset a host offline.
func (p *position) covers(r holder.Record) bool {
	older := (r.ID == p.Manager && r.Run.Number < p.Version.Number) || p.Ended == termOf(r)

	return p.isAt(r) || older || (r.ID == p.Manager && p.Prevails)
}

func termOf(r holder.Record) string { return r.ID + "/" + r.Term() }

func (p *position) load(state *local.State) error {
	*p = position{}

	return readFile(state, positionFile, func(content []byte) error { return json.Unmarshal(content, p) })
}

func (p *position) save(state *local.State) error {
	content, err := json.Marshal(p)
	if err != nil {
		return err
	}

	return state.Write(positionFile, content)
}

// readFile passes a file of the state directory to parse, if it exists.
func readFile(state *local.State, name string, parse func([]byte) error) error {
	content, err := os.ReadFile(state.Path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}

	// The error may quote a secret.
	if parse(content) != nil {
		return fmt.Errorf("%s is damaged: delete it, and pass your secrets file with --secrets-file", state.Path(name))
	}

	return nil
}
