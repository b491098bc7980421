// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestRevertedConfigKeepsIrreversibleChanges(t *testing.T) {
	const (
		apiServer = "cluster: {apiServer: {image: 'r.example:5000/kube-apiserver:%s'}}"
		keys      = "---{kind: VolumeConfig, name: EPHEMERAL, encryption: {provider: luks2, keys: [%s]}}"
		oldKey    = "{slot: 0, static: {passphrase: old}}"
		newKey    = "{slot: 1, static: {passphrase: new}}"
		volume    = "---{kind: UserVolumeConfig, name: data, provisioning: {diskSelector: {match: 'true'}, minSize: 1GiB}}"
	)

	// In each case, edit is the config change to revert. reverted names the location that the revert restores, and staying the one that it
	// cannot.
	tests := map[string]struct {
		edit
		reverted, staying string
	}{
		"a sysctl":                   {edit{to: "machine: {sysctls: {a: b}}"}, "Config:/machine/sysctls/a", ""},
		"a sysctl beside a volume":   {edit{to: "machine: {sysctls: {a: b}}" + volume}, "Config:/machine/sysctls/a", "UserVolumeConfig/data"},
		"a Kubernetes patch version": {vary(apiServer, "v1.35.3", "v1.35.4"), "Config:/cluster/apiServer/image", ""},
		"a Kubernetes minor version": {vary(apiServer, "v1.35.4", "v1.36.1"), "", "Config:/cluster/apiServer/image"},
		"an added disk key":          {vary(keys, oldKey, oldKey+", "+newKey), "VolumeConfig/EPHEMERAL:/encryption/keys", ""},
		"a removed disk key":         {vary(keys, oldKey+", "+newKey, newKey), "", "VolumeConfig/EPHEMERAL:/encryption/keys"},
		"kernel arguments":           {edit{to: "machine: {install: {extraKernelArgs: [x]}}"}, "", "Config:/machine/install/extraKernelArgs"},
	}

	for name, test := range tests {
		running := parse(test.to)
		target, staying := configchange.Revert(running, parse(test.from), talos114, test.node)
		reverted := configchange.Diff(running, target, talos114, test.node)

		check.EqualIn(t, name, test.reverted, strings.Join(reverted.Paths(), " "))

		check.EqualIn(t, name, test.staying, strings.Join(staying.Paths(), " "))
	}
}

func TestChangesThatOnlyRestoreThePreviousConfigAreRecognized(t *testing.T) {
	const (
		rule   = "---{kind: NetworkRuleConfig, name: x}"
		first  = "---{kind: KubeAuthorizerConfig, name: a}"
		second = "---{kind: KubeAuthorizerConfig, name: b}"
	)

	tests := map[string]struct {
		edit
		previous string
		want     bool
	}{
		"the last patch":            {edit{from: rule}, "", true},
		"an earlier patch":          {edit{from: "machine: {sysctls: {a: b}}" + rule, to: "machine: {sysctls: {a: b}}"}, "", true},
		"beside a new installer":    {edit{from: "machine: {install: {image: a}}" + rule, to: "machine: {install: {image: b}}"}, "", true},
		"beside a new setting":      {edit{from: rule, to: "machine: {sysctls: {a: b}}"}, "", false},
		"a value that is new":       {vary("machine: {sysctls: {a: '%s'}}", "2", "3"), "machine: {sysctls: {a: '1'}}", false},
		"a setting that was always": {edit{from: rule}, rule, false},
		"the previous order":        {edit{from: second + first, to: first + second}, first + second, true},
		"a new order":               {edit{from: first + second, to: second + first}, first + second, false},
	}

	for name, test := range tests {
		check.EqualIn(t, name, test.want, test.diff(t).Restore(parse(test.to), parse(test.previous)))
	}
}
