// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"encoding/base64"
	"testing"
	"time"

	"github.com/siderolabs/crypto/x509"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// issued returns a Secret with a talosconfig issued when the test cluster was created.
func issued(t *testing.T, bundle *secrets.Bundle, ttl time.Duration) *corev1.Secret {
	t.Helper()

	object, err := secrets.TalosconfigSecret(cluster(), talosconfig(t, bundle, ttl))
	check.NoError(t, err)

	return object
}

// written returns a Secret with a talosconfig from another tool or a user.
func written(data []byte) *corev1.Secret {
	return secretOf("c-talosconfig", map[string][]byte{"talosconfig": data})
}

func edited(t *testing.T, data []byte, edit func(*clientconfig.Config)) []byte {
	t.Helper()

	parsed, err := clientconfig.FromBytes(data)
	check.NoError(t, err)

	edit(parsed)

	out, err := parsed.Bytes()
	check.NoError(t, err)

	return out
}

const (
	unusable  = "it cannot be read as a talosconfig with a client certificate"
	otherCA   = "its Talos certificate authority is not that of the cluster's secrets bundle"
	halfLife  = "its client certificate is past half its lifetime"
	noAdmin   = "its client certificate lacks the admin role"
	clockSkew = 5 * time.Minute
)

// A talosconfig is renewed at half of its lifetime, if it is empty, or if Ichor issued it from another CA.
// One that the user wrote and that is not an admin config of this cluster is reported as Foreign, and left unchanged.
// issued is a Secret from Ichor, and written one from elsewhere. after is the time since birth, when the bundle and all
// certificates were created.
func TestTalosconfigIsRenewedOnlyWhenNecessary(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	good := talosconfig(t, bundle, year)

	reader, err := bundle.GenerateTalosAPIClientCertificate(role.MakeSet(role.Reader))
	check.NoError(t, err)

	readers := edited(t, good, func(c *clientconfig.Config) {
		c.Contexts["c"].Crt = base64.StdEncoding.EncodeToString(reader.Crt)
		c.Contexts["c"].Key = base64.StdEncoding.EncodeToString(reader.Key)
	})
	// This talosconfig has the bundle's CA, but a client certificate from another CA.
	mixed := edited(t, talosconfig(t, newBundle(t), year), func(c *clientconfig.Config) {
		c.Contexts["c"].CA = base64.StdEncoding.EncodeToString(bundle.Certs.OS.Crt)
	})
	extended := edited(t, good, func(c *clientconfig.Config) {
		c.Contexts["other"] = &clientconfig.Context{Endpoints: []string{"192.0.2.9"}}
		c.Context = "other"
		c.Contexts["c"].Nodes = []string{"192.0.2.3"}
	})

	// next is when the talosconfig is due for renewal: halfway through the one-year lifetime of its certificate.
	next := birth.Add(year / 2)

	ours := issued(t, bundle, year)
	replaced := ours.DeepCopy()
	replaced.Data["talosconfig"] = readers
	kept := ours.DeepCopy()
	kept.Data["talosconfig"] = extended

	tests := map[string]struct {
		object *corev1.Secret
		bundle *secrets.Bundle
		after  time.Duration
		want   secrets.Review
	}{
		"new":                        {object: ours, want: secrets.Review{Next: next}},
		"before half of its life":    {object: ours, after: year/2 - time.Hour, want: secrets.Review{Next: next}},
		"after half of its life":     {object: ours, after: year/2 + time.Minute, want: secrets.Review{Renew: true, Reason: halfLife}},
		"expired":                    {object: ours, after: 2 * year, want: secrets.Review{Renew: true, Reason: halfLife}},
		"another authority":          {object: ours, bundle: newBundle(t), want: secrets.Review{Renew: true, Reason: otherCA}},
		"valid as long as its CA":    {object: issued(t, bundle, 100*year), after: 9 * year, want: secrets.Review{}},
		"with user contexts":         {object: kept, want: secrets.Review{Next: next}},
		"renewed with user contexts": {object: kept, after: year, want: secrets.Review{Renew: true, Reason: halfLife}},

		// A talosconfig that another provider or talosctl issued from the cluster's CA is renewed like Ichor's own.
		"another tool's":                    {object: written(good), want: secrets.Review{Next: next}},
		"another tool's, at its half-life":  {object: written(good), after: year, want: secrets.Review{Renew: true, Reason: halfLife}},
		"user-owned, from another CA":       {object: written(mixed), want: secrets.Review{Foreign: true, Reason: otherCA}},
		"user-owned, for another cluster":   {object: written(good), bundle: newBundle(t), want: secrets.Review{Foreign: true, Reason: otherCA}},
		"user-owned, with the reader role":  {object: written(readers), want: secrets.Review{Foreign: true, Reason: noAdmin}},
		"user's config in Ichor's Secret":   {object: replaced, want: secrets.Review{Foreign: true, Reason: noAdmin}},
		"no data":                           {object: written(nil), want: secrets.Review{Renew: true, Reason: "it was empty"}},
		"no data at all":                    {object: secretOf("c-talosconfig", nil), want: secrets.Review{Renew: true, Reason: "it was empty"}},
		"a word":                            {object: written([]byte("hunter2")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"invalid YAML":                      {object: written([]byte("{hunter2")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"a list":                            {object: written([]byte("- hunter2")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"no context":                        {object: written([]byte("context: c\ncontexts: {}\n")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"a context that is null":            {object: written([]byte("context: c\ncontexts: {c: }\n")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"no certificate":                    {object: written([]byte("context: c\ncontexts: {c: {endpoints: [a]}}\n")), want: secrets.Review{Foreign: true, Reason: unusable}},
		"a bundle that can renew nothing":   {object: ours, bundle: &secrets.Bundle{}, after: 2 * year},
		"empty and not renewable":           {object: written(nil), bundle: &secrets.Bundle{}},
		"cluster context with another name": {object: written(edited(t, good, rename)), want: secrets.Review{Next: next}},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			if tc.bundle == nil {
				tc.bundle = bundle
			}

			got := secrets.ReviewTalosconfig(tc.object, "c", tc.bundle, birth.Add(tc.after))
			check.Equal(t, tc.want, got)
		})
	}
}

func rename(c *clientconfig.Config) {
	c.Contexts["admin"] = c.Contexts["c"]
	delete(c.Contexts, "c")
	c.Context = "admin"
}

// Renewing a talosconfig replaces only the client certificate and key of the cluster's context, whose name each case
// gives. The user's edits stay, and the next renewal is due halfway through the new lifetime. An unreadable talosconfig
// is replaced.
func TestRenewalReplacesTheCertificateAndKeepsUserAdditions(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	later := birth.Add(year)

	tests := map[string]struct {
		edit func(*clientconfig.Config)
		name string
	}{
		"endpoints and nodes": {name: "c", edit: func(c *clientconfig.Config) {
			c.Contexts["c"].Endpoints = []string{"talos.example.com"}
			c.Contexts["c"].Nodes = []string{"192.0.2.7"}
		}},
		"another context, which is current": {name: "c", edit: func(c *clientconfig.Config) {
			c.Contexts["other"] = &clientconfig.Context{Endpoints: []string{"192.0.2.9"}, CA: "b3RoZXI=", Crt: "b3RoZXI=", Key: "b3RoZXI="}
			c.Context = "other"
		}},
		"user-chosen name": {name: "admin", edit: rename},
		"nothing":          {name: "c", edit: func(*clientconfig.Config) {}},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			before := edited(t, talosconfig(t, bundle, year), tc.edit)

			after, err := secrets.RenewTalosconfig(before, bundle, "c", year, later)
			check.NoError(t, err)

			// The renewed talosconfig differs only in the certificate and its key.
			want := edited(t, before, func(c *clientconfig.Config) {
				c.Contexts[tc.name].Crt = ""
				c.Contexts[tc.name].Key = ""
			})

			var key string

			got := edited(t, after, func(c *clientconfig.Config) {
				key = c.Contexts[tc.name].Key
				c.Contexts[tc.name].Crt = ""
				c.Contexts[tc.name].Key = ""
			})
			check.Equal(t, string(want), string(got))

			edited(t, before, func(c *clientconfig.Config) {
				if key == "" || key == c.Contexts[tc.name].Key {
					t.Error("the key is the old one")
				}
			})

			object := written(nil)
			check.NoError(t, secrets.SetTalosconfig(object, "c", after))

			review := secrets.ReviewTalosconfig(object, "c", bundle, later)
			check.Equal(t, secrets.Review{Next: later.Add((year - clockSkew) / 2)}, review)
		})
	}

	t.Run("unreadable config", func(t *testing.T) {
		t.Parallel()

		after, err := secrets.RenewTalosconfig([]byte("{hunter2"), bundle, "c", year, later)
		check.NoError(t, err)

		edited(t, after, func(c *clientconfig.Config) {
			if c.Context != "c" || len(c.Contexts) != 1 {
				t.Errorf("context %q of %d", c.Context, len(c.Contexts))
			}
		})
	})
}

// A user-supplied CA may have any key type that Talos supports.
func TestTalosconfigCanBeIssuedByAnRSACA(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	certificate, key := authority(t, x509.RSA(true), x509.Bits(2048))
	bundle.Certs.OS = &x509.PEMEncodedCertificateAndKey{Crt: certificate, Key: key}

	review := secrets.ReviewTalosconfig(issued(t, bundle, year), "c", bundle, birth)
	check.Equal(t, secrets.Review{Next: birth.Add(year / 2)}, review)
}
