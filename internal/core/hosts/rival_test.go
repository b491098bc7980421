// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

func TestHostOfAnotherNamespaceIsARivalOnlyWhileItIsInUse(t *testing.T) {
	const foreign = "a TalosHost that another namespace has in use"

	host := &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Namespace: "own", Name: "h", UID: "1"}}
	NewWithT(t).Expect(hosts.Rival(host, host)).To(BeEmpty())

	for name, test := range map[string]struct{ namespace, record, want string }{
		"the same namespace": {namespace: "own", want: "TalosHost own/twin"},
		"never reconciled":   {namespace: "other"},
		"available":          {namespace: "other", record: `{"phase":"Available"}`},
		"claimed":            {namespace: "other", record: `{"phase":"Claimed"}`, want: foreign},
		"provisioning":       {namespace: "other", record: `{"phase":"Provisioning"}`, want: foreign},
		"releasing":          {namespace: "other", record: `{"phase":"Releasing"}`, want: foreign},
		"retained":           {namespace: "other", record: `{"phase":"Retained"}`, want: foreign},
		"an invalid record":  {namespace: "other", record: `{`, want: foreign},
	} {
		t.Run(name, func(t *testing.T) {
			other := &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Namespace: test.namespace, Name: "twin", UID: "2"}}
			if test.record != "" {
				other.Annotations = map[string]string{infrastructurev1.RecordAnnotation: test.record}
			}

			NewWithT(t).Expect(hosts.Rival(host, other)).To(Equal(test.want))
		})
	}
}
