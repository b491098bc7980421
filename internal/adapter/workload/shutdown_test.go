// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"maps"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

func TestShutdownStopsThePodsWithVolumesAndAwaitsTheirDetachment(t *testing.T) {
	g := NewWithT(t)
	objects := []client.Object{storagetest.Node("up"), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "down"}}}

	for name, change := range map[string]func(*corev1.Pod){
		"database": func(*corev1.Pod) {},
		"stranded": func(pod *corev1.Pod) { pod.Spec.NodeName = "down" },
		"agent": func(pod *corev1.Pod) {
			pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
		},
		"monitor": func(pod *corev1.Pod) { pod.Labels = map[string]string{"app": "rook-ceph-mon"} },
		"manager": func(pod *corev1.Pod) { pod.UID = "manager" },
		"pinned": func(pod *corev1.Pod) {
			pod.ManagedFields = []metav1.ManagedFieldsEntry{{
				Manager: "controller", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1",
				FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:nodeName":{}}}`),
			}}
		},
	} {
		_, claim := storagetest.LocalVolume(name, "up")
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}
		pod := &corev1.Pod{ObjectMeta: claim.ObjectMeta, Spec: corev1.PodSpec{NodeName: "up", Volumes: []corev1.Volume{{VolumeSource: source}}}}
		change(pod)

		objects = append(objects, pod, claim, &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: storagev1.VolumeAttachmentSpec{
			NodeName: pod.Spec.NodeName, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &claim.Spec.VolumeName},
		}})
	}

	exporter := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "exporter", Labels: map[string]string{shareManagerLabel: "shared"}}, Spec: corev1.PodSpec{NodeName: "up"}}
	s := Shutdown{Client: fake.NewClientBuilder().WithReturnManagedFields().WithObjects(append(objects, exporter)...).Build(), Manager: "manager"}

	g.Expect(s.StopWorkloads(t.Context())).To(Equal("waiting for pods to terminate: default/database"))
	g.Expect(s.StopWorkloads(t.Context())).To(BeEmpty())
	g.Expect(s.AttachedVolumes(t.Context())).To(Equal("waiting for volumes to detach: pv-database, shared"))

	g.Expect(s.Client.Delete(t.Context(), exporter)).To(Succeed())
	g.Expect(s.Client.Delete(t.Context(), &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "database"}})).To(Succeed())
	g.Expect(s.AttachedVolumes(t.Context())).To(BeEmpty())
}

func TestRookStopsAndStartsInItsDocumentedOrder(t *testing.T) {
	g := NewWithT(t)
	builder := fake.NewClientBuilder()

	for _, object := range storagetest.Rook() {
		builder = builder.WithRuntimeObjects(object)
	}

	s := Shutdown{Client: builder.Build()}
	rook := func() *Rook {
		read, err := s.ReadRook(t.Context())
		g.Expect(err).NotTo(HaveOccurred())

		return read
	}
	stopped := func() map[string]bool {
		apps := map[string]bool{}

		for _, d := range rook().deployments {
			if d.Spec.Replicas != nil && *d.Spec.Replicas == 0 {
				apps[d.Spec.Template.Labels["app"]] = true
			}
		}

		return apps
	}

	for i, app := range []string{"rook-ceph-operator", "rook-ceph-osd", "rook-ceph-mon"} {
		g.Expect(rook().Stop(t.Context(), false)).To(HavePrefix("waiting for pods"))
		g.Expect(stopped()).To(And(HaveLen(i+1), HaveKey(app)))
		g.Expect(s.Client.DeleteAllOf(t.Context(), &corev1.Pod{}, client.InNamespace("rook-ceph"), client.MatchingLabels{"app": app})).To(Succeed())
	}

	g.Expect(rook().Stop(t.Context(), false)).To(BeEmpty())
	g.Expect(rook().Start(t.Context(), false)).To(ContainSubstring("rook-ceph-mon-a"))
	g.Expect(stopped()).To(And(HaveLen(2), Not(HaveKey("rook-ceph-mon"))))

	g.Expect(rook().Start(t.Context(), true)).To(BeEmpty())
	g.Expect(rook().deployments).To(HaveEach(WithTransform(func(d appsv1.Deployment) bool { return *d.Spec.Replicas == 1 && len(d.Annotations) == 0 }, BeTrue())))
}

func TestCephIsInUseWhileAReadyNodeHasItsVolume(t *testing.T) {
	for node, want := range map[string]bool{"up": true, "down": false} {
		attachment := &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		attachment.Spec = storagev1.VolumeAttachmentSpec{NodeName: node, Attacher: "rook-ceph.rbd.csi.ceph.com"}
		s := Shutdown{Client: fake.NewClientBuilder().WithObjects(storagetest.Node("up"), attachment).Build()}

		NewWithT(t).Expect(s.UsesCeph(t.Context())).To(Equal(want), node)
	}
}

func TestHoldKeepsTheAutoscalerOffAndIsUndoneExactly(t *testing.T) {
	g := NewWithT(t)

	for _, own := range []map[string]string{{}, {scaleDownDisabled: "true"}} {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: maps.Clone(own)}}

		g.Expect(applyHold(node, Closed)).To(BeTrue())
		g.Expect(Cordoned(node)).To(BeTrue())
		g.Expect(applyHold(node, Closed)).To(BeFalse())
		g.Expect(applyHold(node, Released)).To(BeTrue())
		g.Expect(node.Annotations).To(Equal(own))
	}
}
