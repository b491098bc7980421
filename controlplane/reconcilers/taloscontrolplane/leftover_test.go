// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// A Cluster reuses the name of one that was just deleted. The old secrets bundle, not yet garbage collected, records
// that etcd was bootstrapped. It is neither used nor trusted, and once it is gone the new cluster starts normally.
func TestSecretsOfADeletedClusterAreNotTrusted(t *testing.T) {
	for name, cached := range map[string]bool{"in the cache": true, "not in the cache": false} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if !cached {
				f.r.Client = withoutSecrets(f.store, "")
			}

			earlier := f.cluster.DeepCopy()
			earlier.UID = "earlier"

			bundle, err := secrets.New(f.clock, version.Newest(), secrets.WithECDSAServiceAccountKey())
			f.Expect(err).NotTo(HaveOccurred())

			leftover, err := secrets.BundleSecret(earlier, bundle, version.Newest())
			f.Expect(err).NotTo(HaveOccurred())

			record := controlplane.BootstrapRecord{Machine: "cp-old", Done: true}
			metav1.SetMetaDataAnnotation(&leftover.ObjectMeta, controlplanev1.BootstrapAnnotation, record.Marshal())
			f.create(leftover)
			f.settle()

			status := f.controlPlane().Status
			f.Expect(f.machines()).To(BeEmpty())
			f.Expect(status.Initialization.ControlPlaneInitialized).To(BeNil())
			f.Expect(status.Plan.Reason).To(Equal(controlplanev1.PlanWaitingForSecretsReason))
			f.Expect(status.Plan.Message).To(ContainSubstring("earlier Cluster"))

			f.Expect(f.store.Delete(f.ctx, leftover)).To(Succeed())
			f.settle()
			f.Expect(f.machines()).To(HaveLen(1))
			f.Expect(f.controlPlane().Annotations).NotTo(HaveKey(controlplanev1.BootstrapAnnotation))
		})
	}
}

// withoutSecrets is the manager's cache if the Secrets whose names start with prefix have no cluster label.
func withoutSecrets(all client.WithWatch, prefix string) client.Client {
	return interceptor.NewClient(all, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if _, isSecret := object.(*corev1.Secret); isSecret && strings.HasPrefix(key.Name, prefix) {
				return apierrors.NewNotFound(corev1.Resource("secrets"), key.Name)
			}

			return c.Get(ctx, key, object, options...)
		},
	})
}
