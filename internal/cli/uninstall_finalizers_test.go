// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/uninstall"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

// Each of Ichor's kinds with a finalizer has an object in Cluster c. Another controller's finalizer always stays.
func TestUninstallRemovesWhatWouldHoldADeletionOrAMove(t *testing.T) {
	const foreign = "example.com/other"

	for name, test := range map[string]struct {
		command           uninstall.Options
		deleting, removed bool
		wantErr           string
	}{
		"all namespaces":          {command: uninstall.Options{AllNamespaces: true}, removed: true},
		"its Cluster":             {command: uninstall.Options{Cluster: "c"}, removed: true},
		"another Cluster":         {command: uninstall.Options{Cluster: "other"}},
		"a dry run":               {command: uninstall.Options{DryRun: true}},
		"a deletion":              {deleting: true, wantErr: "skipped TalosControlPlane team/o, which is being deleted"},
		"a deletion, if included": {command: uninstall.Options{IncludeDeleting: true}, deleting: true, removed: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			meta := func(finalizers ...string) metav1.ObjectMeta {
				object := metav1.ObjectMeta{Namespace: "team", Name: "o", Finalizers: append(finalizers, foreign)}
				if test.deleting {
					object.DeletionTimestamp = new(metav1.Now())
				}

				return object
			}

			controlPlane := &controlplanev1.TalosControlPlane{ObjectMeta: meta(controlplanev1.TalosControlPlaneFinalizer)}
			controlPlane.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
			hostMachine := &infrastructurev1.TalosHostMachine{ObjectMeta: meta(infrastructurev1.Finalizer)}
			hostMachine.Labels = controlPlane.Labels
			host := &infrastructurev1.TalosHost{ObjectMeta: meta(infrastructurev1.Finalizer)}
			host.Status.Claim.ClusterName = "c"
			machine := &clusterv1.Machine{ObjectMeta: meta(), Spec: clusterv1.MachineSpec{ClusterName: "c"}}
			machine.Annotations = map[string]string{controlplanev1.BlockMoveAnnotation: controlplanev1.BlockMoveValue, controlplanev1.DeletionGuardAnnotation: ""}

			c := fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(controlPlane, hostMachine, host, machine).Build()

			if err := test.command.Run(t.Context(), c, "team", &strings.Builder{}); test.wantErr == "" {
				g.Expect(err).NotTo(HaveOccurred())
			} else {
				g.Expect(err).To(MatchError(ContainSubstring(test.wantErr)))
			}

			for _, object := range []client.Object{controlPlane, hostMachine, host, machine} {
				g.Expect(c.Get(t.Context(), client.ObjectKeyFromObject(object), object)).To(Succeed())
				g.Expect(object.GetFinalizers()).To(ContainElement(foreign))

				waitsForMachines := slices.Contains(object.GetFinalizers(), metav1.FinalizerDeleteDependents)
				replaced := object == client.Object(controlPlane) && !slices.Contains(object.GetFinalizers(), controlplanev1.TalosControlPlaneFinalizer)
				g.Expect(waitsForMachines).To(Equal(replaced && object.GetDeletionTimestamp() == nil))

				clean := (len(object.GetFinalizers()) == 1 || waitsForMachines) && len(object.GetAnnotations()) == 0
				g.Expect(clean).To(Equal(test.removed), "%T", object)
			}
		})
	}
}
