// SPDX-License-Identifier: Apache-2.0

package export

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestExportKeepsAMachinesOwnValuesButNotTheCopyOfItsHosts(t *testing.T) {
	machine := &unstructured.Unstructured{}
	machine.SetAnnotations(map[string]string{"values.ichor.maesh.dev/rack": "a", infrastructurev1.HostValuesAnnotation: "{}"})

	check.Equal(t, map[string]string{"values.ichor.maesh.dev/rack": "a"}, clean(machine).GetAnnotations())
}
