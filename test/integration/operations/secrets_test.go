// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
)

// leaks reports secrets found in any process's log or in any object other than a Secret.
func leaks(ctx context.Context) error {
	found, err := search.Leaks(ctx, "")
	for _, leak := range found {
		err = errors.Join(err, errors.New(leak))
	}

	return err
}

// checkSecrets searches for leaked secrets, and verifies that there are secrets to search for.
func checkSecrets(t *testing.T, w *tenant) {
	g := NewWithT(t)

	texts, err := search.Texts(t.Context(), "")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(texts).To(And(HaveKey("hunter3-hunter3"), HaveKey("hunter2-hunter2")))

	for _, origin := range []string{"c-ca tls.key", "c-talos bundle.cluster.secret", "c-talos bundle.certs.os.key", "c-talosconfig talosconfig.contexts.c.key"} {
		g.Expect(texts.Origins()).To(ContainElement(w.namespace + "/" + origin))
	}

	g.Expect(leaks(t.Context())).To(Succeed())
}
