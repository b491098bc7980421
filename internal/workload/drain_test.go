// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPodsThatStay(t *testing.T) {
	cordoned := time.Unix(100, 0)
	later := metav1.ObjectMeta{CreationTimestamp: metav1.Unix(101, 0)}
	claim := corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}}
	skipped := map[string]string{"drain": "skip"}
	d := &Drain{Since: cordoned, StorageNamespace: "longhorn-system", Keep: "manager", Skip: []metav1.LabelSelector{{MatchLabels: skipped}}}

	for name, test := range map[string]struct {
		pod  corev1.Pod
		want bool
	}{
		"workload":                {corev1.Pod{}, false},
		"recreated":               {corev1.Pod{ObjectMeta: later}, true},
		"recreated with a volume": {corev1.Pod{ObjectMeta: later, Spec: claim}, false},
		"skip selector":           {corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: skipped}}, true},
		"Longhorn":                {corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "longhorn-system"}}, true},
		"manager":                 {corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: "manager"}}, true},
	} {
		if got := d.stays(test.pod); got != test.want {
			t.Errorf("%s: stays is %t", name, got)
		}
	}
}
