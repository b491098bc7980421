// SPDX-License-Identifier: Apache-2.0

package version

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/gendata"
)

const (
	talosMajor = 1

	// oldestContractMinor is the oldest contract that machinery defines (config.TalosVersion1_0). A cluster keeps its
	// original contract, so Ichor supports each one for as long as machinery does.
	oldestContractMinor = 0

	// oldestNodeMinor is the oldest supported Talos version, and therefore the oldest contract for new clusters.
	oldestNodeMinor = 12

	// newestKnownMinor is the newest Talos that nodes may run without consent. It may exceed the newest contract.
	newestKnownMinor = 15
)

var (
	contractPattern = regexp.MustCompile(`^v([0-9]{1,3})\.(0|[1-9][0-9]{0,2})$`)

	// newestMinor is the minor version of the linked machinery. After a machinery upgrade, tests fail until the new
	// contract has a row in minors and golden files.
	newestMinor = machineryMinor(gendata.VersionTag)
)

// Contract is a Talos config format, named by the minor release that introduced it: "v1.13". The zero value is no
// contract. Contracts are comparable with ==.
//
// A contract determines the format of a machine config, not the Talos version that a node runs.
type Contract struct {
	major, minor int
}

// ParseContract parses a contract such as "v1.13". It accepts every contract that machinery can generate, and rejects
// input that machinery would silently reinterpret, such as "v1.99", "1.13", "v1" or "v1.13.2".
func ParseContract(s string) (Contract, error) {
	match := contractPattern.FindStringSubmatch(s)
	if match == nil {
		return Contract{}, fmt.Errorf("config contract %q: must be v1.<minor>, from %s to %s, for example %q",
			s, oldestContract(), Newest(), Newest())
	}

	// The pattern admits at most three digits.
	major, _ := strconv.Atoi(match[1])
	minor, _ := strconv.Atoi(match[2])

	if major != talosMajor || minor < oldestContractMinor || minor > newestMinor {
		return Contract{}, fmt.Errorf("config contract %q: not known to this release; must be from %s to %s", s, oldestContract(), Newest())
	}

	return Contract{major: major, minor: minor}, nil
}

// Supported returns the contracts available to new clusters, oldest first. Each has golden configs.
func Supported() []Contract {
	contracts := make([]Contract, 0, newestMinor-oldestNodeMinor+1)
	for minor := oldestNodeMinor; minor <= newestMinor; minor++ {
		contracts = append(contracts, Contract{major: talosMajor, minor: minor})
	}

	return contracts
}

// Older returns the supported contracts except the newest, which is that of the linked Talos machinery library.
func Older() []Contract { return Supported()[:newestMinor-oldestNodeMinor] }

// Newest returns the newest contract that machinery can generate.
func Newest() Contract { return Contract{major: talosMajor, minor: newestMinor} }

func oldestContract() Contract { return Contract{major: talosMajor, minor: oldestContractMinor} }

// String returns the form that ParseContract accepts, or "" for the zero value.
func (c Contract) String() string {
	if c.IsZero() {
		return ""
	}

	return fmt.Sprintf("v%d.%d", c.major, c.minor)
}

// IsZero reports whether the contract is unset.
func (c Contract) IsZero() bool { return c == Contract{} }

// Machinery converts the contract to machinery's type. It panics on the zero value instead of returning nil, which
// machinery would silently treat as the newest contract.
func (c Contract) Machinery() *config.VersionContract {
	if c.IsZero() {
		panic("version: the unset contract has no machinery form")
	}

	return &config.VersionContract{Major: c.major, Minor: c.minor}
}

// Talos returns the release that introduced the contract, or the oldest supported release if that is newer. It is the
// assumed version of a machine for which only the contract is known.
func (c Contract) Talos() Talos {
	if c.IsZero() {
		return Talos{}
	}

	return firstOf(uint64(max(c.minor, oldestNodeMinor))) //nolint:gosec // never negative
}

// AtLeast reports whether the contract is that of Talos 1.<minor> or newer.
func (c Contract) AtLeast(minor int) bool {
	return !c.Less(Contract{major: talosMajor, minor: minor})
}

// Less reports whether the contract is older than the other.
func (c Contract) Less(other Contract) bool {
	return cmp.Or(cmp.Compare(c.major, other.major), cmp.Compare(c.minor, other.minor)) < 0
}

// CheckContract fails if the Talos release cannot read the contract. Talos reads its own and older contracts.
func CheckContract(contract Contract, talos Talos) error {
	if contract.IsZero() || talos.IsZero() {
		return errors.New("config contract: neither the contract nor the Talos version may be unset")
	}

	if talos.Contract().Less(contract) {
		return fmt.Errorf("config contract %s: Talos %s cannot read it; set a contract of at most %s, or boot Talos %s or newer",
			contract, talos, talos.Contract(), contract)
	}

	return nil
}

// machineryMinor returns the minor version in machinery's version tag. It panics on a bad tag, a build constant.
func machineryMinor(tag string) int {
	contract, err := config.ParseContractFromVersion(tag)
	if err != nil || contract.Major != talosMajor || contract.Minor < oldestNodeMinor {
		panic(fmt.Sprintf("version: machinery's version tag %q is not a Talos release of major %d", tag, talosMajor))
	}

	return contract.Minor
}
