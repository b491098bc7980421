// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/test/framework/etcdfile"
)

// A snapshot holds the history of its keys; a Change without a Value is a deletion. Values must return only the last
// value of each key that still exists and that the filter accepts.
func TestReadingAnEtcdSnapshotYieldsTheLatestValueOfEachLiveKey(t *testing.T) {
	file := etcdfile.Write(t, []etcdfile.Change{
		{Key: "updated", Value: "old"},
		{Key: "deleted", Value: "old"},
		{Key: "recreated", Value: "old"},
		{Key: "unwanted", Value: "old"},
		{Key: "updated", Value: "new"},
		{Key: "deleted"},
		{Key: "recreated"},
		{Key: "recreated", Value: "new"},
	}...)

	NewWithT(t).Expect(snapshot.Values(file, func(key string) bool { return key != "unwanted" })).
		To(Equal(map[string][]byte{"updated": []byte("new"), "recreated": []byte("new")}))
}
