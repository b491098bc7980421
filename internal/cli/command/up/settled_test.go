// SPDX-License-Identifier: Apache-2.0

package up

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
)

// A cluster is at rest (want) only if up has nothing to do: no Machine holds the lease, every node is assessed, node
// operations are already enabled, and no rollout or snapshot is due.
func TestOnlyAClusterWithoutWorkIsAtRest(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*snapshot)
		want   bool
	}{
		"up to date":                {func(*snapshot) {}, true},
		"a Machine holds the lease": {func(s *snapshot) { s.lease = map[string]disruption.Entry{"gone": {}} }, false},
		"a node is not assessed":    {func(s *snapshot) { s.plan.Nodes = nil }, false},
		"operations can be offered": {func(s *snapshot) { s.controlPlane.Annotations = nil }, false},
		"a rollout is due":          {func(s *snapshot) { s.controlPlane.Spec.Rollout.After = metav1.NewTime(time.Now().Add(-time.Hour)) }, false},
		"a rollout is planned":      {func(s *snapshot) { s.controlPlane.Spec.Rollout.After = metav1.NewTime(time.Now().Add(time.Hour)) }, true},
		"a snapshot is due":         {func(s *snapshot) { s.controlPlane.Spec.NodeOperations.EtcdSnapshot.Schedule = "0 * * * *" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := healthy()
			s.controlPlane.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
			test.change(&s)

			NewWithT(t).Expect(s.atRest(time.Now())).To(Equal(test.want), name)
		})
	}
}
