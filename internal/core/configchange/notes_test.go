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
		"node tags":                {edit: annotation("node.longhorn.io/default-node-tags"), want: "Longhorn reads its annotations only"},
		"disks":                    {annotation("node.longhorn.io/default-disks-config"), "Longhorn reads its annotations only"},
		"another annotation":       {edit: annotation("example.com/a"), want: ""},
		"huge pages":               {edit: changeValue("machine: {sysctls: {vm.nr_hugepages: '%s'}}", "1", "2"), want: "kubelet restarts"},
		"huge pages in a document": {edit: edit{to: "---{kind: SysctlConfig, params: {vm.nr_hugepages: '1'}}"}, want: "kubelet restarts"},
		"moved huge pages":         {edit: edit{from: "machine: {sysctls: {vm.nr_hugepages: '1'}}", to: "---{kind: SysctlConfig, params: {vm.nr_hugepages: '1', vm.swappiness: '1'}}"}, want: ""},
		"install disk":             {edit: changeValue("machine: {install: {disk: %s}}", "/dev/sda", "/dev/sdb"), want: "Talos stays on its disk"},
		"installer image":          {edit: changeValue("machine: {install: {image: %s}}", "a.example/i:1", "a.example/i:2"), want: ""},
		"another sysctl":           {edit: edit{to: "---{kind: SysctlConfig, params: {vm.swappiness: '1'}}"}, want: ""},
		"growth to a share":        {edit: changeValue(volume, "maxSize: 95%", "maxSize: 95%, grow: true"), want: "ignores a maxSize in percent"},
		"growth to a size":         {edit: changeValue(volume, "maxSize: 1GiB", "maxSize: 2GiB, grow: true"), want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(test.diff(t).Notes(), "; "); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}
