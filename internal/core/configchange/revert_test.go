// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Revert returns a config that undoes a change, except for the parts that are unsafe or impossible to undo. It reports
// those parts separately.
func TestRevertedConfigKeepsIrreversibleChanges(t *testing.T) {
	const (
		apiServer = "cluster: {apiServer: {image: 'r.example:5000/kube-apiserver:%s'}}"
		keys      = "---{kind: VolumeConfig, name: EPHEMERAL, encryption: {provider: luks2, keys: [%s]}}"
		oldKey    = "{slot: 0, static: {passphrase: old}}"
		newKey    = "{slot: 1, static: {passphrase: new}}"
		volume    = "---{kind: UserVolumeConfig, name: data, provisioning: {diskSelector: {match: 'true'}, minSize: 1GiB}}"
	)

	// edit is the config change to revert. reverted is the location that the revert restores, and staying the one that it cannot.
	for name, test := range map[string]struct {
		edit
		reverted, staying string
	}{
		"a sysctl": {edit: edit{to: "machine: {sysctls: {a: b}}"}, reverted: "Config:/machine/sysctls/a"},
		"a sysctl beside a new volume, which may hold data": {edit: edit{to: "machine: {sysctls: {a: b}}" + volume}, reverted: "Config:/machine/sysctls/a", staying: "UserVolumeConfig/data"},
		"a Kubernetes patch version":                        {edit: changeValue(apiServer, "v1.35.3", "v1.35.4"), reverted: "Config:/cluster/apiServer/image"},
		"a Kubernetes minor version":                        {edit: changeValue(apiServer, "v1.35.4", "v1.36.1"), staying: "Config:/cluster/apiServer/image"},
		"an added disk key":                                 {edit: changeValue(keys, oldKey, oldKey+", "+newKey), reverted: "VolumeConfig/EPHEMERAL:/encryption/keys"},
		"a removed disk key may be compromised":             {edit: changeValue(keys, oldKey+", "+newKey, newKey), staying: "VolumeConfig/EPHEMERAL:/encryption/keys"},
		"kernel arguments need a reinstall":                 {edit: edit{to: "machine: {install: {extraKernelArgs: [x]}}"}, staying: "Config:/machine/install/extraKernelArgs"},
	} {
		t.Run(name, func(t *testing.T) {
			running := parse(test.to)
			target, staying := configchange.Revert(running, parse(test.from), talos114, test.node)
			reverted := configchange.Diff(running, target, talos114, test.node)

			check.EqualIn(t, name, test.reverted, strings.Join(reverted.Paths(), " "))
			check.EqualIn(t, name, test.staying, strings.Join(staying.Paths(), " "))
		})
	}
}

// An edit counts as a restore only if each of its changes returns a setting to what the previous config had. Each case
// has three configs in time order: previous, edit.from (running) and edit.to (desired).
func TestChangesThatOnlyRestoreThePreviousConfigAreRecognized(t *testing.T) {
	const (
		rule   = "---{kind: NetworkRuleConfig, name: x}"
		first  = "---{kind: KubeAuthorizerConfig, name: a}"
		second = "---{kind: KubeAuthorizerConfig, name: b}"
	)

	for name, test := range map[string]struct {
		edit
		previous string // the config before edit.from; empty if omitted
		restores bool
	}{
		"an added rule is removed":                           {edit: edit{from: rule}, restores: true},
		"an added rule is removed, and a later sysctl stays": {edit: edit{from: "machine: {sysctls: {a: b}}" + rule, to: "machine: {sysctls: {a: b}}"}, restores: true},
		"a new installer image does not count":               {edit: edit{from: "machine: {install: {image: a}}" + rule, to: "machine: {install: {image: b}}"}, restores: true},
		"an added rule is removed, but a sysctl is new":      {edit: edit{from: rule, to: "machine: {sysctls: {a: b}}"}, restores: false},
		"a value that the previous config did not have":      {edit: changeValue("machine: {sysctls: {a: '%s'}}", "2", "3"), previous: "machine: {sysctls: {a: '1'}}", restores: false},
		"a rule that the previous config had is removed":     {edit: edit{from: rule}, previous: rule, restores: false},
		"the previous order":                                 {edit: edit{from: second + first, to: first + second}, previous: first + second, restores: true},
		"a new order":                                        {edit: edit{from: first + second, to: second + first}, previous: first + second, restores: false},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.restores, test.diff(t).Restore(parse(test.to), parse(test.previous)))
		})
	}
}
