// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/version"
)

const (
	etcd36 = "3.6"
	etcd37 = "3.7"
)

// Flags that only some releases of Talos give to etcd. Where Talos sets one, it starts no etcd when the config sets it too, be it to the same
// value.
var (
	// ownOfOldTalos are those of Talos 1.12 and 1.13. Talos 1.14 sets what took their place, and its etcd has them no longer.
	ownOfOldTalos = []string{
		"experimental-compact-hash-check-enabled", "experimental-initial-corrupt-check", "experimental-watch-progress-notify-interval",
	}

	// ownOfNewTalos are those of Talos from 1.14 on.
	ownOfNewTalos = []string{"feature-gates", "listen-client-http-urls", "watch-progress-notify-interval"}
)

var errOwnEtcdFlag = errors.New("is managed by Talos, and etcd would not start with it in the config: remove it")

// ownEtcdFlags are the flags that the machine's Talos sets, of those that not every Talos does. The old ones are rejected to all.
func (m *Machine) ownEtcdFlags() []string {
	if version.EtcdOf(m.Talos) != etcd37 {
		return nil
	}

	return ownOfNewTalos
}

// gateTwice finds a feature gate that a flag of etcd 3.6 sets as well: etcd then does not start. It looks for the name of the gate anywhere
// in the value. Talos before 1.14 sets two gates with such flags.
func gateTwice(args map[string][]string) error {
	gates := strings.Join(args["feature-gates"], ",")

	for _, flag := range slices.Sorted(maps.Keys(etcdGateOf)) {
		gate := etcdGateOf[flag]
		if !strings.Contains(gates, gate) {
			continue
		}

		if slices.Contains(ownOfOldTalos, flag) {
			return fmt.Errorf("names %s, which Talos sets itself with the flag %s, and etcd does not start with both: remove %s", gate, flag, gate)
		}

		if _, set := args[flag]; set {
			return fmt.Errorf("names %s, which the flag %s sets as well, and etcd does not start with both: remove that flag", gate, flag)
		}
	}

	return nil
}

var etcdTag = regexp.MustCompile(`^v?3\.([0-9]{1,3})\.`)

// etcdMinor is the minor version that the tag of an image of etcd says it has.
func etcdMinor(image string) (minor int, ok bool) {
	_, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")

	match := etcdTag.FindStringSubmatch(tag)
	if match == nil {
		return 0, false
	}

	minor, err := strconv.Atoi(match[1])

	return minor, err == nil
}

// etcdVersion is the minor version of etcd that the machine runs, "" when it cannot be told: Talos' own, or that of an image of the user's.
func (m *Machine) etcdVersion(image string) string {
	if image == "" {
		return version.EtcdOf(m.Talos)
	}

	switch minor, _ := etcdMinor(image); minor {
	case 6:
		return etcd36
	case 7:
		return etcd37
	default:
		return ""
	}
}

// strangeEtcd recognizes an image with an etcd that does not start with the flags that the machine's Talos gives it.
func (m *Machine) strangeEtcd(image string) error {
	minor, known := etcdMinor(image)

	if !known {
		return nil
	}

	return version.CheckEtcd(m.Talos, minor)
}

// etcdNotices finds flags that the machine's etcd has, and with which there is none after an upgrade of Talos.
func (m *Machine) etcdNotices(documents []config.Document) []Finding {
	_, cluster := merge.Legacy(documents)
	if cluster.EtcdConfig == nil || m.etcdVersion(cluster.EtcdConfig.ContainerImage) != etcd36 {
		return nil
	}

	return goneFlags(documents)
}

// goneFlags finds flags of etcd 3.6 with which the etcd of Talos 1.14 does not start.
func goneFlags(documents []config.Document) []Finding {
	_, cluster := merge.Legacy(documents)
	if cluster.EtcdConfig == nil {
		return nil
	}

	var findings []Finding

	for _, flag := range slices.Sorted(maps.Keys(cluster.EtcdConfig.EtcdExtraArgs.ToMap())) {
		advice, _, gone := laterEtcdFlag(flag)

		switch {
		case gone:
			advice = "was removed in etcd 3.7, so etcd would not start on Talos 1.14: " + advice
		case slices.Contains(ownOfNewTalos, flag):
			advice = "is managed by Talos since 1.14, and etcd will not start with it in the config: remove it before the upgrade"
		default:
			continue
		}

		findings = append(findings, Finding{Document: legacyID, Field: etcdProgram.legacyPointer + flag, Err: errors.New(advice)})
	}

	return findings
}

// RemovedEtcdFlags finds etcd flags that work before Talos 1.14 and stop etcd from starting on 1.14. It skips documents with a custom etcd image.
func RemovedEtcdFlags(document config.Document) []Finding {
	documents := []config.Document{document}
	if _, cluster := merge.Legacy(documents); cluster.EtcdConfig == nil || cluster.EtcdConfig.ContainerImage != "" {
		return nil
	}

	return tag(EtcdUpgrade, goneFlags(documents))
}
