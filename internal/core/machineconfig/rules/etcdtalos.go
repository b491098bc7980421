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

	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	etcd36 = "3.6"
	etcd37 = "3.7"
)

// etcd flags that only some Talos releases manage. Talos does not start etcd if the config sets a managed flag, even to
// the same value.
var (
	// managedBefore114 are managed by Talos 1.12 and 1.13. Talos 1.14 sets their replacements, and its etcd no longer
	// supports them.
	managedBefore114 = []string{
		"experimental-compact-hash-check-enabled", "experimental-initial-corrupt-check", "experimental-watch-progress-notify-interval",
	}

	// managedSince114 are managed by Talos 1.14 and later.
	managedSince114 = []string{"feature-gates", "listen-client-http-urls", "watch-progress-notify-interval"}
)

var errManagedEtcdFlag = errors.New("is managed by Talos, and etcd would not start with it in the config: remove it")

// checkGateNotSetByFlag rejects a gate in feature-gates that an etcd 3.6 flag also sets, which stops etcd from
// starting. A gate's name counts anywhere in the value. Talos before 1.14 sets two such flags itself.
func checkGateNotSetByFlag(args map[string][]string) error {
	gates := strings.Join(args["feature-gates"], ",")

	for _, flag := range slices.Sorted(maps.Keys(etcdGateOf)) {
		gate := etcdGateOf[flag]
		if !strings.Contains(gates, gate) {
			continue
		}

		if slices.Contains(managedBefore114, flag) {
			return fmt.Errorf("names %s, which Talos sets itself with the flag %s, and etcd does not start with both: remove %s", gate, flag, gate)
		}

		if _, set := args[flag]; set {
			return fmt.Errorf("names %s, which the flag %s sets as well, and etcd does not start with both: remove that flag", gate, flag)
		}
	}

	return nil
}

var etcdTag = regexp.MustCompile(`^v?3\.([0-9]{1,3})\.`)

func etcdMinor(image string) (minor int, ok bool) {
	_, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")

	match := etcdTag.FindStringSubmatch(tag)
	if match == nil {
		return 0, false
	}

	minor, err := strconv.Atoi(match[1])

	return minor, err == nil
}

// etcdVersion returns the etcd minor version of the custom image or, without one, of the Talos release. It returns ""
// if unknown.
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

// checkEtcdImage rejects an etcd image that would not start with the flags that the machine's Talos sets.
func (m *Machine) checkEtcdImage(image string) error {
	if minor, known := etcdMinor(image); known {
		return version.CheckEtcd(m.Talos, minor)
	}

	return nil
}

// etcdNotices finds flags that work now but would stop etcd from starting after a Talos upgrade.
func (m *Machine) etcdNotices(documents []config.Document) []Finding {
	if m.etcdVersion(etcdImageOf(documents)) != etcd36 {
		return nil
	}

	return flagsRemovedInEtcd37(documents)
}

// flagsRemovedInEtcd37 finds etcd 3.6 flags that stop etcd from starting on Talos 1.14.
func flagsRemovedInEtcd37(documents []config.Document) []Finding {
	var findings []Finding

	for _, flag := range slices.Sorted(maps.Keys(etcdArgsOf(documents))) {
		advice, _, gone := experimentalFlagAdvice(flag)

		switch {
		case gone:
			advice = "was removed in etcd 3.7, so etcd would not start on Talos 1.14: " + advice
		case slices.Contains(managedSince114, flag):
			advice = "is managed by Talos since 1.14, and etcd will not start with it in the config: remove it before the upgrade"
		default:
			continue
		}

		findings = append(findings, Finding{Document: legacyID, Field: etcdComponent.legacyPointer + flag, Err: errors.New(advice)})
	}

	return findings
}

// RemovedEtcdFlags finds etcd flags that work before Talos 1.14 and stop etcd from starting on 1.14. It skips documents
// with a custom etcd image.
func RemovedEtcdFlags(document config.Document) []Finding {
	documents := []config.Document{document}
	if etcdImageOf(documents) != "" {
		return nil
	}

	return tag(EtcdUpgrade, flagsRemovedInEtcd37(documents))
}
