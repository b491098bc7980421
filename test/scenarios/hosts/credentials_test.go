// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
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

// A move deletes the retained host in the source, so it must take along the credentials that only this host owns. In
// the target, they let the user adopt the host, and then Ichor reset it.
func TestCredentialsOfARetainedHostMoveWithIt(t *testing.T) {
	tier.OnlyReal(t)
	t.Parallel()

	l := retainedHost(t)

	target, err := stage.Start(context.WithoutCancel(l.Ctx), stage.Options{Farm: suite.Farm, Hosts: true})
	l.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { l.Expect(target.Stop()).To(Succeed()) })

	l.Move(target)
	l.Site = &site.Site{Scenario: l.At(target), T: t}
	l.HostIs("kept", retained, infrastructurev1.RetainedReason)

	for _, name := range secrets.LastingNames(cluster) {
		l.Expect(scenario.Get(l, name, &corev1.Secret{}).OwnerReferences).To(ConsistOf(secrets.HostReference(l.Host("kept"))))
	}

	adopted := machineOn(builder.Hosts{HostName: "kept"}, "adopted").Objects()

	for _, object := range adopted {
		switch object := object.(type) {
		case *infrastructurev1.TalosHostMachine:
			object.Spec.Mode = infrastructurev1.HostModeAdopt
		case *clusterv1.Machine:
			object.Spec.Bootstrap.DataSecretName = new("adopted")
		}
	}

	l.Delete(&bootstrapv1.TalosClusterConfig{}, cluster) // It has moved too, and bareCluster has its own.
	l.Create(bareCluster(), builder.These(adopted))
	l.HostIs("kept", provisioned, infrastructurev1.ProvisionedReason)

	l.editHost("kept", func(host *infrastructurev1.TalosHost) { host.Spec.Release.Policy = infrastructurev1.ReleaseReset })
	l.StartDeletion(&clusterv1.Machine{}, "adopted")
	l.HostIs("kept", available, infrastructurev1.AvailableReason)
	l.Expect(l.nodes["kept"].CallCount("ApplyConfiguration")).To(Equal(1))
	l.Expect(l.nodes["kept"].CallCount("Reset")).To(Equal(1))
}

// Neither the namespace controller nor the garbage collector may delete the credentials of a retained host, or those
// that are kept for snapshots. The namespace is gone once the user has deleted them.
func TestDeletedNamespaceWaitsForTheCredentialsThatOutliveIt(t *testing.T) {
	tier.OnlyReal(t)
	t.Parallel()

	l := retainedHost(t)
	forSnapshots := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: secrets.BundleName("other")}}
	secrets.Keep(forSnapshots, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{UID: "deleted"}})
	l.Create(builder.These{forSnapshots})

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: l.Namespace}}
	read := func() (*corev1.Namespace, error) {
		return namespace, l.Client.Get(l.Ctx, client.ObjectKeyFromObject(namespace), namespace)
	}

	l.Expect(l.Client.Delete(l.Ctx, namespace)).To(Succeed())
	l.Gone(&infrastructurev1.TalosHost{}, "kept")
	l.Eventually(read).Should(HaveField("Status.Conditions", ContainElement(HaveField("Message", ContainSubstring("delete them yourself")))))

	for _, name := range append(secrets.LastingNames(cluster), forSnapshots.Name) {
		secret := &corev1.Secret{}
		l.Consistently(l.Client.Get).WithArguments(l.Ctx, l.Key(name), secret).WithTimeout(2*time.Second).Should(Succeed(), name)
		l.Expect(l.Client.Delete(l.Ctx, secret)).To(Succeed())
	}

	l.Eventually(l.Client.Get).WithArguments(l.Ctx, client.ObjectKeyFromObject(namespace), namespace).Should(Satisfy(apierrors.IsNotFound))
}

// retainedHost returns a lab in which only the TalosHost "kept" is left of a Cluster, and owns its credentials.
func retainedHost(t *testing.T) *lab {
	t.Helper()

	l := newLab(t, infrav1.FidelityLight)
	l.Watch.Pause(invariants.Disturbances)
	l.Create(bareCluster())
	l.addHost("kept")
	l.Create(machineOn(builder.Hosts{HostName: "kept"}, "kept"))
	l.HostIs("kept", provisioned, infrastructurev1.ProvisionedReason)

	l.keepHostsPoweredOn()
	l.Delete(&clusterv1.Cluster{}, cluster)
	l.HostIs("kept", retained, infrastructurev1.RetainedReason)

	// The garbage collector drops the Cluster from the owners.
	for _, name := range secrets.LastingNames(cluster) {
		l.Eventually(func() []metav1.OwnerReference { return scenario.Get(l, name, &corev1.Secret{}).OwnerReferences }).Should(HaveLen(1))
	}

	return l
}
