// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"crypto/x509"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util/certs"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const year = 365 * 24 * time.Hour

func talosconfig(t *testing.T, bundle *secrets.Bundle, ttl time.Duration) []byte {
	t.Helper()

	data, err := secrets.Talosconfig(bundle, "c", []string{"192.0.2.1", "192.0.2.2"}, ttl, birth)
	check.NoError(t, err)

	return data
}

// clientCertificate returns a Secret with a non-CA certificate signed by the bundle's Talos CA.
func clientCertificate(t *testing.T, bundle *secrets.Bundle) *corev1.Secret {
	t.Helper()

	pair, err := bundle.GenerateTalosAPIClientCertificate(role.MakeSet(role.Reader))
	check.NoError(t, err)

	return tlsSecret("c-ca", pair.Crt, pair.Key)
}

// certificateOf returns the client certificate of a talosconfig for cluster c.
func certificateOf(t *testing.T, talosconfig []byte) *x509.Certificate {
	t.Helper()

	parsed, err := clientconfig.FromBytes(talosconfig)
	check.NoError(t, err)

	data, err := base64.StdEncoding.DecodeString(parsed.Contexts["c"].Crt)
	check.NoError(t, err)

	certificate, err := certs.DecodeCertPEM(data)
	check.NoError(t, err)

	return certificate
}

// The talosconfig helper issues one for cluster c with two endpoints, at the fixed time 2026-03-01T12:00:00Z. It must
// have a single, current context with those endpoints, the Talos CA, and an os:admin certificate that is valid for the
// requested year.
func TestTalosconfigHasOneContextForTheCluster(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	data := talosconfig(t, bundle, year)

	parsed, err := clientconfig.FromBytes(data)
	check.NoError(t, err)

	current := parsed.Contexts["c"]
	if parsed.Context != "c" || current == nil || len(parsed.Contexts) != 1 {
		t.Fatalf("context %q of %d", parsed.Context, len(parsed.Contexts))
	}

	check.Equal(t, []string{"192.0.2.1", "192.0.2.2"}, current.Endpoints)
	check.Equal(t, base64.StdEncoding.EncodeToString(bundle.Certs.OS.Crt), current.CA)

	certificate := certificateOf(t, data)
	got := []string{certificate.NotBefore.Format(time.RFC3339), certificate.NotAfter.Format(time.RFC3339), strings.Join(certificate.Subject.Organization, ",")}
	check.Equal(t, []string{"2026-03-01T12:00:00Z", "2027-03-01T12:00:00Z", "os:admin"}, got)
}

// A talosconfig's client certificate is backdated by five minutes, but never to before its CA became valid, because it
// would not be trusted then. The CA is valid from birth, 2026-03-01T12:00:00Z. begin and end are the validity of a
// one-year certificate that is issued at now.
func TestTalosconfigIsNotValidBeforeItsCA(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	for name, test := range map[string]struct {
		now        time.Time
		begin, end string
	}{
		"later":                  {now: birth.AddDate(0, 1, 0), begin: "2026-04-01T11:55:00Z", end: "2027-04-01T12:00:00Z"},
		"right after":            {now: birth.Add(time.Minute), begin: "2026-03-01T12:00:00Z", end: "2027-03-01T12:01:00Z"},
		"a clock that is behind": {now: birth.AddDate(-2, 0, 0), begin: "2026-03-01T12:00:00Z", end: "2027-03-01T12:00:00Z"},
	} {
		t.Run(name, func(t *testing.T) {
			data, err := secrets.Talosconfig(bundle, "c", nil, year, test.now)
			check.NoError(t, err)

			certificate := certificateOf(t, data)
			got := []string{certificate.NotBefore.Format(time.RFC3339), certificate.NotAfter.Format(time.RFC3339)}
			check.EqualIn(t, name, []string{test.begin, test.end}, got)
		})
	}
}

// Pending lists the bundle's CAs that are not valid yet, and returns the time from which all of them are. The CAs of a
// new bundle are valid from birth.
func TestCAsThatAreNotYetValidAreReported(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	names, valid := secrets.Pending(bundle, birth.Add(-time.Second))
	check.Equal(t, []string{"aggregator-ca", "etcd-ca", "kubernetes-ca", "talos-ca"}, names)
	check.Equal(t, birth, valid)

	if names, _ := secrets.Pending(bundle, birth); len(names) > 0 {
		t.Errorf("got %v of a bundle that is valid", names)
	}
}

func TestTalosconfigDoesNotOutliveItsCA(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	client := certificateOf(t, talosconfig(t, bundle, 100*year))

	own, err := certs.DecodeCertPEM(bundle.Certs.OS.Crt)
	check.NoError(t, err)

	check.Equal(t, own.NotAfter, client.NotAfter)
}

func TestIssuingATalosconfigFailsWithoutALifetimeOrAUsableCA(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		change func(*secrets.Bundle)
		ttl    time.Duration
		now    time.Time
		want   string
	}{
		"no time to live":    {change: func(*secrets.Bundle) {}, now: birth, want: "talosconfig of cluster c: the time to live 0s must be above zero"},
		"expired CA":         {change: func(*secrets.Bundle) {}, ttl: year, now: birth.AddDate(11, 0, 0), want: "talosconfig of cluster c: the Talos certificate authority has expired: rotate it"},
		"no CA":              {change: func(b *secrets.Bundle) { b.Certs.OS = nil }, ttl: year, now: birth, want: "talosconfig of cluster c: certs.os is missing"},
		"no certificates":    {change: func(b *secrets.Bundle) { b.Certs = nil }, ttl: year, now: birth, want: "talosconfig of cluster c: certs.os is missing"},
		"another pair's key": {change: func(b *secrets.Bundle) { b.Certs.OS.Key = b.Certs.K8s.Key }, ttl: year, now: birth, want: "talosconfig of cluster c: certs.os.key does not belong to the certificate"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			bundle := newBundle(t)
			tc.change(bundle)

			_, err := secrets.Talosconfig(bundle, "c", nil, tc.ttl, tc.now)
			check.Error(t, err, tc.want)
		})
	}
}
