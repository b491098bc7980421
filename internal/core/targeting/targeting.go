// SPDX-License-Identifier: Apache-2.0

package targeting

import (
	"cmp"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Cluster reports whether an object in objectNamespace targets the cluster. Only Clusters in the same namespace match,
// and an empty clusterSelector matches all of them. Without clusterName or clusterSelector, nothing matches; such a
// TalosConfigPatch applies only by reference.
//
// Invalid targeting returns an error that names the field. It never matches, so that it cannot affect any node.
func Cluster(target bootstrapv1.ClusterTargeting, objectNamespace string, cluster *clusterv1.Cluster) (bool, error) {
	if target.ClusterName != "" && target.ClusterSelector != nil {
		return false, errors.New("clusterName and clusterSelector are both set: remove one of them")
	}

	if target.ClusterSelector != nil {
		matches, err := matcher("clusterSelector", target.ClusterSelector)(cluster.Labels)

		return matches && cluster.Namespace == objectNamespace, err
	}

	return target.ClusterName != "" && target.ClusterName == cluster.Name && cluster.Namespace == objectNamespace, nil
}

// Matches is Cluster without the error, for callers that do not report invalid targeting.
func Matches(target bootstrapv1.ClusterTargeting, objectNamespace string, cluster *clusterv1.Cluster) bool {
	matches, _ := Cluster(target, objectNamespace, cluster)

	return matches
}

// Machine reports whether an object that targets a machine's Cluster also targets its labels, which are those of the
// Machine or of a MachinePool's machine template. A nil or empty machineSelector matches every machine.
//
// An invalid selector never matches and returns an error that names the field.
func Machine(target bootstrapv1.MachineTargeting, machineLabels map[string]string) (bool, error) {
	return Machines(target)(machineLabels)
}

// Matcher reports whether a selector matches some labels, or why it is invalid.
type Matcher func(map[string]string) (bool, error)

// Machines returns a reusable form of Machine, which parses the selector only once. Parsing is the slow part.
func Machines(target bootstrapv1.MachineTargeting) Matcher {
	return matcher("machineSelector", cmp.Or(target.MachineSelector, &metav1.LabelSelector{}))
}

func matcher(field string, selector *metav1.LabelSelector) Matcher {
	parsed, err := metav1.LabelSelectorAsSelector(selector)

	return func(set map[string]string) (bool, error) {
		if err != nil {
			return false, fmt.Errorf("%s: %w", field, err)
		}

		return parsed.Matches(labels.Set(set)), nil
	}
}
