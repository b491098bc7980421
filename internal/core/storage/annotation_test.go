// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Longhorn's default-disks-config annotation must be a JSON list of disks that Longhorn accepts, with distinct names
// and paths, and at most one disk on each Talos user volume. wantErr is part of the error, or empty if the value is
// valid.
func TestDisksAnnotationIsValidated(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ value, wantErr string }{
		"Longhorn's own example": {
			value: `[{"path":"/mnt/disk1","allowScheduling":false}, {"name":"fast-ssd-disk","path":"/mnt/disk2","allowScheduling":false,"storageReserved":10485760,"tags":["ssd","fast"]}]`,
		},
		"block disk":            {value: `[{"path":"/dev/disk/by-partlabel/r-longhorn","diskType":"block","diskDriver":"aio","allowScheduling":true}]`},
		"block disk by address": {value: `[{"path":"0000:00:1e.0","diskType":"block","diskDriver":"nvme","allowScheduling":true}]`},
		"unknown field":         {value: `[{"path":"/a","allowScheduling":true,"comment":"x"}]`},
		"two user volumes":      {value: `[{"path":"/var/mnt/a","allowScheduling":true},{"path":"/var/mnt/b","allowScheduling":true}]`},
		"not JSON":              {value: `path: /a`, wantErr: "not a JSON list"},
		"empty":                 {value: ``, wantErr: "not a JSON list"},
		"one object":            {value: `{"path":"/a"}`, wantErr: "not a JSON list"},
		"more than the list":    {value: `[] []`, wantErr: "not a JSON list"},
		"quoted bool":           {value: `[{"path":"/a","allowScheduling":"true"}]`, wantErr: "not a JSON list"},
		"human size":            {value: `[{"path":"/a","storageReserved":"10Gi"}]`, wantErr: "not a JSON list"},
		"no path":               {value: `[{"allowScheduling":true}]`, wantErr: "disk 0: path: must be set"},
		"relative path":         {value: `[{"path":"var/mnt/a"}]`, wantErr: `disk 0: path: "var/mnt/a" must be an absolute path`},
		"name twice":            {value: `[{"name":"d","path":"/a"},{"name":"d","path":"/b"}]`, wantErr: `disk 1: name: "d" is also used by disk 0`},
		"path twice":            {value: `[{"path":"/a"},{"path":"/a/"}]`, wantErr: `disk 1: path: "/a" is also used by disk 0`},
		"two in one volume":     {value: `[{"path":"/var/mnt/longhorn/a"},{"path":"/x"},{"path":"/var/mnt/longhorn/b"}]`, wantErr: `disk 2: path: shares the user volume "longhorn" with disk 0`},
		"invalid tag":           {value: `[{"path":"/a","tags":["ok","not ok"]}]`, wantErr: `disk 0: tags[1]: "not ok"`},
		"negative reservation":  {value: `[{"path":"/a","storageReserved":-1}]`, wantErr: "disk 0: storageReserved: -1"},
		"unknown type":          {value: `[{"path":"/a","diskType":"zfs"}]`, wantErr: `disk 0: diskType: "zfs"`},
		"unknown driver":        {value: `[{"path":"/a","diskDriver":"spdk"}]`, wantErr: `disk 0: diskDriver: "spdk"`},
		"evicted and scheduled": {value: `[{"path":"/a","allowScheduling":true,"evictionRequested":true}]`, wantErr: "disk 0: evictionRequested"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.ErrorContains(t, storage.CheckDisksConfig(tc.value), tc.wantErr)
		})
	}
}

func TestNodeTagsAnnotationIsValidated(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ value, wantErr string }{
		"tags":        {value: `["storage","example.com/fast"]`},
		"none":        {value: `[]`},
		"a word":      {value: `storage`, wantErr: "not a JSON list"},
		"a string":    {value: `"storage"`, wantErr: "not a JSON list"},
		"numbers":     {value: `[1]`, wantErr: "not a JSON list"},
		"invalid tag": {value: `["a","b c"]`, wantErr: `tags[1]: "b c"`},
		"twice":       {value: `["a","a"]`, wantErr: `tags[1]: "a" is given twice`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.ErrorContains(t, storage.CheckNodeTags(tc.value), tc.wantErr)
		})
	}
}

// Longhorn silently ignores unknown fields in its disks annotation, so each is listed, with a suggestion if a known
// field is similar. Like Longhorn's JSON decoder, the check ignores case.
func TestUnknownDiskFieldsAreListed(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		value string
		want  []string
	}{
		"nothing":         {value: ""},
		"all known":       {value: `[{"path": "/var/mnt/a", "allowScheduling": true, "diskType": "filesystem"}]`},
		"in another case": {value: `[{"Path": "/var/mnt/a", "ALLOWSCHEDULING": true}]`},
		"mistyped": {
			value: `[{"path": "/var/mnt/a"}, {"path": "/var/mnt/b", "allowSchedule": true, "size": "1Gi"}]`,
			want: []string{
				`disk 1: Longhorn has no field "allowSchedule" and would ignore it; did you mean "allowScheduling"?`,
				`disk 1: Longhorn has no field "size" and would ignore it`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, storage.UnknownDiskFields(test.value))
		})
	}
}
