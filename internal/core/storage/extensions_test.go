// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Longhorn needs the extensions iscsi-tools and util-linux-tools, which Talos advertises as Node labels. Each case maps
// the installed extensions to the expected problem.
func TestMissingTalosExtensionsThatLonghornNeedsAreReported(t *testing.T) {
	for installed, want := range map[string]string{
		"iscsi-tools util-linux-tools": "",
		"util-linux-tools":             "add siderolabs/iscsi-tools to the Talos schematic",
		"":                             "add siderolabs/iscsi-tools and siderolabs/util-linux-tools to the Talos schematic",
	} {
		t.Run(installed, func(t *testing.T) {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{}}}
			for name := range strings.FieldsSeq(installed) {
				node.Labels["extensions.talos.dev/"+name] = "v1"
			}

			check.EqualIn(t, installed, want, storage.ExtensionsProblem(node))
		})
	}
}
