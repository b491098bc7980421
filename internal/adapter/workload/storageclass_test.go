// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"testing"

	. "github.com/onsi/gomega"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubernetesfake "k8s.io/client-go/kubernetes/fake"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
)

// Without a configured class, the canary's volume uses the class "longhorn", or else "longhorn-static". It does not
// pick "fast", whose disk selector the node may not satisfy.
func TestCanaryVolumePrefersLonghornsOwnClass(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	class := func(name string, parameters map[string]string) *storagev1.StorageClass {
		return &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Provisioner: longhornapi.CSIDriver, Parameters: parameters}
	}
	c := kubernetesfake.NewClientset(
		class("fast", map[string]string{"diskSelector": "nvme"}), class("longhorn", map[string]string{"numberOfReplicas": "3"}), class("longhorn-static", nil),
		&storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "w1"}, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: longhornapi.CSIDriver}}}},
	)

	g.Expect(CanaryStorageClass(ctx, c, "w1", "")).To(Equal("longhorn"))
	g.Expect(c.StorageV1().StorageClasses().Delete(ctx, "longhorn", metav1.DeleteOptions{})).To(Succeed())
	g.Expect(CanaryStorageClass(ctx, c, "w1", "")).To(Equal("longhorn-static"))
}
