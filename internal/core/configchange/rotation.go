// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const kubernetesCAKind = "KubeAPIServerCAConfig"

// Fields are those that a rotation changes. The Effect of one replaces Impossible while it is Node.Rotating.
type Fields []Change

// fieldsAt returns the fields at some locations, in the form of a rule's.
func fieldsAt(effect Effect, locations ...string) (fields Fields) {
	for _, location := range locations {
		keys := strings.Split(location, "/")
		fields = append(fields, Change{Kind: cmp.Or(keys[0], legacyKind), Path: keys[1:], Effect: effect})
	}

	return fields
}

var (
	acceptedTalosCAs = Change{Kind: legacyKind, Path: []string{"machine", "acceptedCAs"}}

	// A config in the v1alpha1 format has the documents only while it accepts a second key or issuer.
	accountFields    = fieldsAt(Restart, "/cluster/serviceAccount", "KubeServiceAccountConfig")
	encryptionFields = fieldsAt(Restart, "/cluster/secretboxEncryptionSecret", "/cluster/aescbcEncryptionSecret", "KubeEtcdEncryptionConfig")
)

// rotatedFields are those of each subject. The Talos and the Kubernetes CA have rules of their own.
var rotatedFields = map[secrets.Subject]Fields{
	secrets.TalosCA: fieldsAt(Impossible, "/machine/ca", "/machine/acceptedCAs"),
	secrets.KubernetesCA: fieldsAt(Impossible,
		"/cluster/ca", "/cluster/acceptedCAs", kubernetesCAKind+"/issuingCA", kubernetesCAKind+"/acceptedCAs"),
	secrets.EtcdCA:            fieldsAt(Reboot, "/cluster/etcd/ca"), // etcd reads its CAs when it starts, and Talos restarts it only with the node
	secrets.AggregatorCA:      fieldsAt(Restart, "/cluster/aggregatorCA", "KubeAggregatorCAConfig"),
	secrets.ServiceAccountKey: accountFields,
	secrets.EncryptionKey:     encryptionFields,
	secrets.RestoredData:      encryptionFields,
	secrets.JoinToken:         fieldsAt(Immediate, "/machine/token"),
	secrets.BootstrapToken:    fieldsAt(Restart, "/cluster/token"),
	secrets.DiscoverySecret:   fieldsAt(Restart, "/cluster/secret", "DiscoveryIdentityConfig/clusterSecret"),
	secrets.Endpoint: slices.Concat(
		accountFields, Fields{{Kind: "TCPProbeConfig", Name: apiendpoint.ProbeName}},
		fieldsAt(Restart, "/cluster/controlPlane/endpoint", "KubeClusterConfig/endpoint", "/cluster/apiServer/certSANs", "KubeAPIServerConfig/certExtraSANs"),
	),
}

// FieldsOf returns the fields that the rotation of some subjects changes.
func FieldsOf(subjects ...secrets.Subject) Fields {
	return xslices.FlatMap(subjects, func(subject secrets.Subject) []Change { return rotatedFields[subject] })
}

// index returns that of the field that a change is at or below, or -1.
func (f Fields) index(change Change) int {
	return slices.IndexFunc(f, func(field Change) bool { return change.Name == field.Name && change.under(field.Kind+field.pointer()) })
}

// WithFieldsOf returns a copy of c with some fields from other. It first adds or removes their document to match.
func (c Config) WithFieldsOf(other Config, fields Fields) Config {
	for _, field := range fields {
		if reflect.DeepEqual(c.Value(field), other.Value(field)) {
			continue
		}

		if len(field.Path) == 0 {
			c = c.with(field, Config{})
		}

		c = c.with(Change{Kind: field.Kind, Name: field.Name}, other).with(field, other)
	}

	return c
}

// Without returns the changes that concern none of the fields.
func (c Changes) Without(fields Fields) Changes {
	return slices.DeleteFunc(slices.Clone(c), func(change Change) bool { return fields.index(change) >= 0 })
}

// Endpoint returns the URL of the control-plane endpoint.
func (c Config) Endpoint() string {
	return cmp.Or(c.text("KubeClusterConfig", "endpoint"), c.text(legacyKind, "cluster", "controlPlane", "endpoint"))
}

// UsesKubeSpan reports whether the config enables KubeSpan.
func (c Config) UsesKubeSpan() bool {
	return c.fields("KubeSpanConfig", "")["enabled"] == true || lookup(c.fields(legacyKind, ""), []string{"machine", "network", "kubespan", "enabled"}) == true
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
