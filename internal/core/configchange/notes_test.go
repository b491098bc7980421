// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"strings"
	"testing"
)

// A storage change gets a note for the user if its effect is surprising, such as an annotation that Longhorn does not
// read again. want is part of the note, or empty if the change must have none.
func TestStorageChangeThatDoesLessOrMoreThanItSeemsGetsANote(t *testing.T) {
	const volume = "---{kind: UserVolumeConfig, name: v, provisioning: {%s}}"

	annotation := func(key string) edit {
		return changeValue("machine: {nodeAnnotations: {"+key+": '%s'}}", `["a"]`, `["b"]`)
	}

	for name, test := range map[string]struct {
		edit
		want string
	}{
		"node tags":                {annotation("node.longhorn.io/default-node-tags"), "Longhorn reads its annotations only"},
		"disks":                    {annotation("node.longhorn.io/default-disks-config"), "Longhorn reads its annotations only"},
		"another annotation":       {annotation("example.com/a"), ""},
		"huge pages":               {changeValue("machine: {sysctls: {vm.nr_hugepages: '%s'}}", "1", "2"), "kubelet restarts"},
		"huge pages in a document": {edit{to: "---{kind: SysctlConfig, params: {vm.nr_hugepages: '1'}}"}, "kubelet restarts"},
		"moved huge pages":         {edit{from: "machine: {sysctls: {vm.nr_hugepages: '1'}}", to: "---{kind: SysctlConfig, params: {vm.nr_hugepages: '1', vm.swappiness: '1'}}"}, ""},
		"install disk":             {changeValue("machine: {install: {disk: %s}}", "/dev/sda", "/dev/sdb"), "Talos stays on its disk"},
		"installer image":          {changeValue("machine: {install: {image: %s}}", "a.example/i:1", "a.example/i:2"), ""},
		"another sysctl":           {edit{to: "---{kind: SysctlConfig, params: {vm.swappiness: '1'}}"}, ""},
		"growth to a share":        {changeValue(volume, "maxSize: 95%", "maxSize: 95%, grow: true"), "ignores a maxSize in percent"},
		"growth to a size":         {changeValue(volume, "maxSize: 1GiB", "maxSize: 2GiB, grow: true"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(test.diff(t).Notes(), "; "); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}
