// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/siderolabs/crypto/x509"
)

const kubernetesCAKind = "KubeAPIServerCAConfig"

// CAFields are the fields that the rotation of one CA changes: the issuing CA and the accepted ones.
type CAFields []Change

var acceptedTalosCAs = Change{Kind: legacyKind, Path: []string{"machine", "acceptedCAs"}}

// The fields of each CA that can be rotated.
var (
	TalosCAs      = CAFields{{Kind: legacyKind, Path: []string{"machine", "ca"}}, acceptedTalosCAs}
	KubernetesCAs = CAFields{
		{Kind: legacyKind, Path: []string{"cluster", "ca"}},
		{Kind: legacyKind, Path: []string{"cluster", "acceptedCAs"}},
		{Kind: kubernetesCAKind, Path: []string{"issuingCA"}},
		{Kind: kubernetesCAKind, Path: []string{"acceptedCAs"}},
	}
)

// WithCAsOf returns a copy of c with the given CA fields from other. It first adds or removes their document to match.
func (c Config) WithCAsOf(other Config, fields CAFields) Config {
	for _, field := range fields {
		if !reflect.DeepEqual(c.Value(field), other.Value(field)) {
			c = c.with(Change{Kind: field.Kind}, other).with(field, other)
		}
	}

	return c
}

// WithoutCAs returns the changes that concern none of the fields.
func (c Changes) WithoutCAs(fields CAFields) Changes {
	return slices.DeleteFunc(slices.Clone(c), func(change Change) bool {
		return slices.ContainsFunc(fields, func(field Change) bool { return change.under(field.Kind + field.pointer()) })
	})
}

// swapsTalosCAs holds if each config accepts the CA that the other issues from, so that no client or node loses access.
func (c *comparison) swapsTalosCAs(Change) bool {
	return c.running.acceptsIssuerOf(c.desired) && c.desired.acceptsIssuerOf(c.running)
}

func (c Config) acceptsIssuerOf(other Config) bool {
	accepted, _ := c.Value(acceptedTalosCAs).([]any)

	return containsValue(accepted, map[string]any{"crt": other.text(legacyKind, "machine", "ca", "crt")})
}

// swapsKubernetesCAs reports whether the old and the new config accept each other's issuing Kubernetes CA, as in a
// rotation. In both config layouts, Talos lists the issuing CA first among the accepted CAs.
func (c *comparison) swapsKubernetesCAs(Change) bool {
	if !c.loaded() || c.before.K8sAPIServerCAConfig() == nil || c.after.K8sAPIServerCAConfig() == nil {
		return false
	}

	before := c.before.K8sAPIServerCAConfig().AcceptedCAs()
	after := c.after.K8sAPIServerCAConfig().AcceptedCAs()

	// A worker issues no certificates, so it sees the swap only when it drops the old CA. One direction is enough
	// there.
	return alsoAcceptsIssuer(before, after) && (c.running.isWorker() || alsoAcceptsIssuer(after, before))
}

// alsoAcceptsIssuer reports whether own lists other's issuing CA. Each list starts with its own issuing CA.
func alsoAcceptsIssuer(own, other []*x509.PEMEncodedCertificate) bool {
	return len(other) > 0 && slices.IndexFunc(own, func(ca *x509.PEMEncodedCertificate) bool { return bytes.Equal(ca.Crt, other[0].Crt) }) > 0
}
