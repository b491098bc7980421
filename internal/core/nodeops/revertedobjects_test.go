// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A take-back removes some objects of a manifest, and leaves others in the cluster (Left). When the results of two
// nodes are merged, each object is named once: as removed, or in a kubectl command that deletes it.
func TestRevertedObjectsAreNamedOnceWithACommandForThoseLeft(t *testing.T) {
	agent := nodeops.ObjectRef{APIVersion: "apps/v1", Kind: "DaemonSet", Namespace: "shop", Name: "agent"}
	database := nodeops.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "shop", Name: "db"}
	volume := nodeops.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: "data"}

	firstNode := nodeops.RevertedObjects{Left: []nodeops.ObjectRef{volume, database, agent}}
	secondNode := nodeops.RevertedObjects{Left: []nodeops.ObjectRef{volume, database}, Removed: []nodeops.ObjectRef{agent}}

	NewWithT(t).Expect(firstNode.Including(secondNode).Sentences()).To(HaveExactElements(
		"The take-back removed DaemonSet shop/agent",
		HaveSuffix(": kubectl delete -n shop statefulset.apps/db; kubectl delete persistentvolume/data"),
	))
}
