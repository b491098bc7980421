// SPDX-License-Identifier: Apache-2.0

package builder

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// HealthCheck returns a MachineHealthCheck that remediates a control-plane Machine whose Node is not ready for one second.
func HealthCheck(cluster, name string) These {
	unready := func(status corev1.ConditionStatus) clusterv1.UnhealthyNodeCondition {
		return clusterv1.UnhealthyNodeCondition{Type: corev1.NodeReady, Status: status, TimeoutSeconds: new(int32(1))}
	}

	return These{&clusterv1.MachineHealthCheck{
		TypeMeta:   kindIn(clusterv1.GroupVersion, "MachineHealthCheck"),
		ObjectMeta: named(name, cluster),
		Spec: clusterv1.MachineHealthCheckSpec{
			ClusterName: cluster,
			Selector:    metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineControlPlaneLabel: ""}},
			Checks: clusterv1.MachineHealthCheckChecks{
				UnhealthyNodeConditions: []clusterv1.UnhealthyNodeCondition{unready(corev1.ConditionUnknown), unready(corev1.ConditionFalse)},
			},
		},
	}}
}
