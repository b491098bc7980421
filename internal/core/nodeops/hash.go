// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// The kinds of hashes. Records store them, so a later release must compute the same values.
type (
	// ConfigHash is the SHA-256 of a machine config.
	ConfigHash string

	// Goal identifies the desired state of one node for one Kind of work.
	Goal string

	// WorkKey identifies the part of a Goal that one operation achieves.
	WorkKey string

	// Signature is equal on all nodes that get the same change.
	Signature string

	// Revision identifies the inputs of a whole cluster.
	Revision string
)

// Hash returns the hash of a config.
func Hash(config []byte) ConfigHash {
	sum := sha256.Sum256(config)

	return ConfigHash(hex.EncodeToString(sum[:]))
}

// Digest returns a short identifier for a list of strings.
func Digest(parts ...string) string { return string(Hash([]byte(strings.Join(parts, "\x00")))[:16]) }

// UpgradeGoal returns the Goal of an upgrade to a Talos version and schematic.
func UpgradeGoal(talos, schematic string) Goal { return Goal(Digest(talos, schematic)) }

// RebootGoal returns the Goal of a reboot that was requested with this value of spec.reboot.
func RebootGoal(request string) Goal { return Goal(Digest(request)) }

// With returns the revision that also depends on some strings.
func (r Revision) With(parts ...string) Revision {
	return Revision(Digest(append([]string{string(r)}, parts...)...))
}
