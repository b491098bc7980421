// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

func TestSubnetLookupFallsBackToTalosDefaults(t *testing.T) {
	t.Parallel()
	cluster := &clusterv1.Cluster{}
	cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = []string{"172.20.0.0/16", "malformed"}

	// Talos' default service subnet is 10.96.0.0/12. Its default pod subnet, 10.244.0.0/16, is overridden. An empty kind
	// means no subnet.
	for address, want := range map[string]string{"10.100.0.11": "service", "172.20.3.4": "pod", "10.244.0.1": "", "2001:db8::1": "", "": ""} {
		t.Run(address, func(t *testing.T) {
			g := NewWithT(t)

			subnet, inside := hosts.SubnetContaining(cluster, address)
			g.Expect(subnet.Kind).To(Equal(want), address)
			g.Expect(inside).To(Equal(want != ""), address)
		})
	}
}

// HasServiceFamily reports whether an address has the IP family of a service subnet. A Cluster that sets none has
// Talos' default, which is IPv4.
func TestDefaultServiceSubnetIsIPv4Only(t *testing.T) {
	g := NewWithT(t)
	cluster := &clusterv1.Cluster{}
	g.Expect(hosts.HasServiceFamily(cluster, "192.0.2.1")).To(BeTrue())
	g.Expect(hosts.HasServiceFamily(cluster, "2001:db8::1")).To(BeFalse())
}

// Some firmware reports the same placeholder UUID on every machine, so such a UUID cannot identify a host. A UUID is a
// placeholder (true) if it is empty or one character fills more than half of its 36. The last two cases have 19 and 18
// zeros.
func TestEmptyOrLowEntropyUUIDsAreDetectedAsPlaceholders(t *testing.T) {
	t.Parallel()

	for uuid, want := range map[string]bool{
		"":                                     true,
		"03000200-0400-0500-0006-000700080009": true,
		"FFFFFFFF-FFFF-ffff-ffff-ffffffffffff": true,
		"00000000-0000-0000-0001-123456789abc": true,
		"00000000-0000-0000-0011-123456789abc": false,
	} {
		t.Run(uuid, func(t *testing.T) {
			NewWithT(t).Expect(hosts.IsPlaceholderUUID(uuid)).To(Equal(want), uuid)
		})
	}
}

// Host b duplicates a's address as its maintenance address, and a's UUID in uppercase: both are reported. Hosts c and d
// share only a firmware placeholder UUID, which is no duplicate.
func TestDuplicateHostAddressesAndUUIDsAreFound(t *testing.T) {
	t.Parallel()

	const placeholder = "03000200-0400-0500-0006-000700080009"

	var all []*infrastructurev1.TalosHost

	for i, spec := range []infrastructurev1.TalosHostSpec{
		{Address: "192.0.2.1", SystemUUID: "4c4c4544-0051-3910-8046-b8c04f4d3732"},
		{Address: "192.0.2.2", MaintenanceAddress: "192.0.2.1", SystemUUID: "4C4C4544-0051-3910-8046-B8C04F4D3732"},
		{Address: "192.0.2.3", SystemUUID: placeholder},
		{Address: "192.0.2.4", SystemUUID: placeholder},
	} {
		all = append(all, &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: string(rune('a' + i))}, Spec: spec})
	}

	g := NewWithT(t)
	g.Expect(hosts.Duplicates(all[0], all)).To(Equal([]hosts.Duplicate{
		{Field: "spec.address", Value: "192.0.2.1", Other: "n/b"},
		{Field: "spec.systemUUID", Value: all[0].Spec.SystemUUID, Other: "n/b"},
	}))
	g.Expect(hosts.Duplicates(all[2], all)).To(BeEmpty())
}
