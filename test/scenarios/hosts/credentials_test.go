// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// When a Cluster is deleted, its hosts are retained with their data, and only the cluster's credentials can access or
// reset them. Those Secrets (LastingNames) must therefore outlive the Cluster until the last host is wiped, with either
// kind of deletion.
func TestByDefaultTheCredentialsOfARetainedHostOutliveItsCluster(t *testing.T) {
	t.Parallel()

	for _, policy := range []metav1.DeletionPropagation{metav1.DeletePropagationBackground, metav1.DeletePropagationForeground} {
		t.Run(string(policy), func(t *testing.T) {
			t.Parallel()

			l := newLab(t, infrav1.FidelityLight)
			l.Watch.Pause(invariants.Disturbances)
			l.Create(bareCluster())

			for _, name := range []string{"first", "last"} {
				l.addHost(name)
				l.Create(machineOn(builder.Hosts{HostName: name}, name))
				l.HostIs(name, provisioned, infrastructurev1.ProvisionedReason)
			}

			stored := func() (names []string) {
				for _, secret := range scenario.List(l, &corev1.SecretList{}).Items {
					names = append(names, secret.Name)
				}

				return names
			}
			wipe := func(name string) {
				l.Talosctl(l.nodes[name].Address(), func(talos *talosclient.Client) error {
					return talos.ResetGeneric(l.Ctx, &machineapi.ResetRequest{Reboot: true, SystemPartitionsToWipe: []*machineapi.ResetPartitionSpec{
						{Label: "STATE", Wipe: true}, {Label: "EPHEMERAL", Wipe: true},
					}})
				})
				l.HostIs(name, available, infrastructurev1.AvailableReason)
			}

			l.keepHostsPoweredOn()
			l.Expect(l.Client.Delete(l.Ctx, scenario.Get(l, cluster, &clusterv1.Cluster{}), client.PropagationPolicy(policy))).To(Succeed())
			l.HostIs("first", retained, infrastructurev1.RetainedReason, "talosctl reset")
			l.HostIs("last", retained, infrastructurev1.RetainedReason, "talosctl reset")

			wipe("first")
			l.Consistently(stored).WithTimeout(2 * time.Minute).WithPolling(time.Second).Should(ContainElements(secrets.LastingNames(cluster)))

			wipe("last")
			l.Eventually(stored).ShouldNot(ContainElement(BeElementOf(secrets.LastingNames(cluster))))
		})
	}
}
