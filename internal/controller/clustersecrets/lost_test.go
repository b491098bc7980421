// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"testing"

	. "github.com/onsi/gomega"
)

// The user's secrets bundle, "mine", is normally copied when the first machine is rendered, so a new cluster gets no
// write here. An initialized cluster may never render another machine, so Keep itself must copy the bundle and derive
// the other Secrets.
func TestUserBundleIsCopiedForARunningCluster(t *testing.T) {
	config := copying("mine")
	config.Spec.ClusterName = "c"

	d := newKeeperFixture(t, nil, config)
	mine := bundleOf(d, "mine")
	d.Expect(d.client.Create(t.Context(), mine)).To(Succeed())

	d.writes = 0
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	d.Expect(d.writes).To(BeZero())

	running := clusterC()
	initialize(running)

	d.Expect(d.keeper.Keep(t.Context(), running)).Error().NotTo(HaveOccurred())
	d.Expect(d.secret("c-talos").Data).To(Equal(mine.Data))
	d.Expect(d.secret("c-ca").Data).To(Equal(madeOf(d, mine)["c-ca"].Data))
	d.Expect(<-d.events.Events).To(ContainSubstring("copied from Secret mine"))
}
