// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// No secret value, encoded or decoded, appears in a log, an event or any object other than a Secret.
func TestNoSecretAppearsInLogsEventsOrObjects(t *testing.T) {
	w := newWorld(t)
	w.cluster()
	w.create(registryYAML)
	w.create(tunnelYAML)
	w.secret("registry", map[string]string{"password": "hunter2-hunter2", "auth": "aHVudGVyMjpodW50ZXIy"})
	w.secret("wireguard", map[string]string{"private": "no-key-but-a-secret-all-the-same"})
	w.machine("w-1", worker, "")
	w.condition("w-1", rendered, "InvalidReference")
	changeRegistry(map[string]string{"password": "hunter2-hunter2"})(w)
	w.condition("w-1", rendered, "ValidationFailed")

	secret := &corev1.Secret{}
	w.change(secret, "wireguard", func() { secret.Data["private"] = []byte(wireguardKey) })
	w.ready("w-1")

	log := filepath.Join(t.TempDir(), "manager.log")
	w.Expect(os.WriteFile(log, []byte(logs.String()), 0o600)).To(Succeed())

	search, err := invariants.NewSearch(cluster.Config(), admin, log)
	w.Expect(err).NotTo(HaveOccurred())
	search.Wrote("no-key-but-a-secret-all-the-same", "wireguard, before it changed")

	w.Expect(search.Texts(t.Context(), "")).To(And(HaveKey("hunter2-hunter2"), HaveKey(wireguardKey)))
	w.Expect(search.Leaks(t.Context(), "")).To(BeEmpty())

	w.Expect(hex.Dump([]byte("the body of a request with a Secret"))).To(MatchRegexp(hexDump))
	w.Expect(logs.String()).To(ContainSubstring("Response"), "the log includes the client's request logging")
	w.Expect(logs.String()).NotTo(MatchRegexp(hexDump), "the log has a body, in a form that hides what is in it from the search")
}

// hexDump matches the format in which the Kubernetes client logs request and response bodies.
const hexDump = `(?m)^\s*[0-9a-f]{8}  ([0-9a-f]{2} ){8}`
