// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	stdx509 "crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/phases"
)

// RotationKey is the key of the Rotation in the bundle Secret. One write changes it together with the bundle.
const RotationKey = "ca-rotation"

// Rotation is the state of the last rotation of a cluster's secrets. The zero value means that none has run.
//
// In every phase, the bundle has the values that are in use, and the rotation those that are accepted besides. A client
// therefore reaches the nodes of its own phase, and those of the phases before and after it.
type Rotation struct {
	// Subject is the first that is rotated, and Along lists the others.
	Subject Subject   `json:"ca,omitempty"`
	Along   []Subject `json:"along,omitempty"`

	// Request, KubernetesRequest and KeyRequests are the values of spec.rotate that started the last rotation of each subject.
	Request           string             `json:"request"`
	KubernetesRequest string             `json:"kubernetesRequest,omitempty"`
	KeyRequests       map[Subject]string `json:"keyRequests,omitempty"`

	phases.Progress

	// New is the fingerprint of the new value of Subject. Replaced are those of all values that are no longer in use.
	New      string   `json:"new"`
	Replaced []string `json:"replaced,omitempty"`

	// Accepted is the PEM certificate of the Talos or Kubernetes CA that is trusted besides the bundle's. NewKey is its key
	// during Accept. Others is the same for Keys.
	Accepted []byte            `json:"accepted,omitempty"`
	NewKey   []byte            `json:"newKey,omitempty"`
	Others   map[Subject]Value `json:"others,omitempty"`

	// FormerKubernetesCAs, in PEM, identify the cluster's older etcd snapshots, and FormerEncryptionKeys decrypt them.
	// FormerBootstrapTokens are the IDs of the tokens that they bring back.
	FormerKubernetesCAs   [][]byte `json:"formerKubernetesCAs,omitempty"`
	FormerEncryptionKeys  []Value  `json:"formerEncryptionKeys,omitempty"`
	FormerBootstrapTokens []string `json:"formerBootstrapTokens,omitempty"`

	// Restored is true from a restore until the snapshot's Secrets have the current keys.
	// ReadsFormerKeys is true meanwhile if they have an earlier encryption key.
	Restored        bool `json:"restored,omitempty"`
	ReadsFormerKeys bool `json:"readsFormerKeys,omitempty"`

	// Switched is when new pods began to get the new Kubernetes CA. StalePods names those still older at Drop.
	Switched  time.Time `json:"switched,omitzero"`
	StalePods string    `json:"stalePods,omitempty"`
}

// Started reports whether a rotation has ever started.
func (r Rotation) Started() bool { return r.New != "" }

// Subjects returns what the last rotation replaces or has replaced.
func (r Rotation) Subjects() []Subject { return append([]Subject{r.Subject}, r.Along...) }

// Rotates reports whether the running rotation replaces a subject.
func (r Rotation) Rotates(subject Subject) bool {
	return r.Running() && slices.Contains(r.Subjects(), subject)
}

// RequestFor returns the request that started the last rotation of a subject, or "" if there has been none.
func (r Rotation) RequestFor(subject Subject) string {
	switch subject {
	case TalosCA:
		return r.Request
	case KubernetesCA:
		return r.KubernetesRequest
	default:
		return r.KeyRequests[subject]
	}
}

// Awaits reports whether a TalosControlPlane requests a rotation of the subject that has not started.
func (r Rotation) Awaits(subject Subject, tcp *controlplanev1.TalosControlPlane) bool {
	request := subject.RequestedBy(tcp)

	return request != "" && request != r.RequestFor(subject)
}

// AcceptedFor returns the PEM certificate that is trusted besides one of the bundle's CAs, or nil.
func (r Rotation) AcceptedFor(ca Subject) []byte {
	if r.Subject == ca && len(r.Accepted) > 0 {
		return r.Accepted
	}

	return r.Others[ca].Crt
}

// DecryptionKeys returns the encryption keys that the API servers need besides the bundle's.
func (r Rotation) DecryptionKeys() (keys []Value) {
	other, rotating := r.Others[EncryptionKey]
	if rotating {
		keys = append(keys, other)
	}

	for _, former := range r.FormerEncryptionKeys {
		if r.ReadsFormerKeys && former.fingerprint() != other.fingerprint() {
			keys = append(keys, former)
		}
	}

	return keys
}

// TrustProblem returns why a client that trusts cas must be renewed, or "". cas is PEM, with the issuing CA first.
func (r Rotation) TrustProblem(ca Subject, cas []byte) string {
	trusted, accepted := Fingerprints(cas), Fingerprints(r.AcceptedFor(ca))

	switch {
	case len(accepted) > 0 && !slices.Contains(trusted, accepted[0]):
		return fmt.Sprintf("it must trust both CAs while the %s is rotated", ca)
	case len(accepted) == 0 && len(trusted) > 1 && r.HasReplaced(trusted[1:]):
		return fmt.Sprintf("it trusts a %s that has been replaced", ca)
	default:
		return ""
	}
}

// RotationOf reads the state from a bundle Secret.
func RotationOf(object *corev1.Secret) (Rotation, error) {
	var rotation Rotation

	data, found := object.Data[RotationKey]
	if !found {
		return rotation, nil
	}

	// The decoder's error may quote the key.
	if json.Unmarshal(data, &rotation) != nil || !rotation.valid() {
		return Rotation{}, fmt.Errorf("secret %s: key %q is not the state of a rotation: restore it from a backup", object.Name, RotationKey)
	}

	return rotation, nil
}

func (r Rotation) valid() bool {
	isCA := slices.Contains(CAs(), r.Subject)

	switch {
	case !r.Valid(), slices.ContainsFunc(r.Subjects(), func(subject Subject) bool { return subject.String() == "" }):
		return false
	case isCA && r.Phase == phases.Accept:
		return checkAuthority(&x509.PEMEncodedCertificateAndKey{Crt: r.Accepted, Key: r.NewKey}) == nil
	case isCA && r.Phase == phases.Issue:
		return len(Fingerprints(r.Accepted)) > 0
	default:
		return len(r.Accepted) == 0
	}
}

// CheckSameBundle is like the package's CheckSameBundle, but accepts supplied values that a rotation has since replaced.
func (r Rotation) CheckSameBundle(bundle *Bundle, secretName string, supplied *Bundle) error {
	if complete := func(b *Bundle) bool { return len(checkTokensAndKeys(b))+len(checkCertificates(b)) == 0 }; r.Started() && complete(supplied) && complete(bundle) {
		for _, subject := range All() {
			if slices.Contains(r.Replaced, subject.In(supplied).fingerprint()) {
				supplied = subject.with(supplied, subject.In(bundle))
			}
		}
	}

	return CheckSameBundle(bundle, secretName, supplied)
}

// HasReplaced reports whether any of the fingerprints is that of a replaced CA.
func (r Rotation) HasReplaced(fingerprints []string) bool {
	return slices.ContainsFunc(fingerprints, func(each string) bool { return slices.Contains(r.Replaced, each) })
}

// Fingerprints returns the SHA-256 of each certificate in PEM data. It skips anything else.
func Fingerprints(data []byte) []string { return xslices.Map(parseCertificates(data), fingerprint) }

// IssuerOf returns the fingerprint of the CA among cas that signed a certificate, or "". Both arguments are PEM data.
func IssuerOf(certificate, cas []byte) string {
	signed, err := parseCertificate(certificate)
	if err != nil {
		return ""
	}

	for _, ca := range parseCertificates(cas) {
		if signed.CheckSignatureFrom(ca) == nil {
			return fingerprint(ca)
		}
	}

	return ""
}

func parseCertificates(data []byte) []*stdx509.Certificate {
	var all []*stdx509.Certificate

	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := stdx509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, certificate)
		}
	}

	return all
}
