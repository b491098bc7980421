// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	stdx509 "crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// CARotationKey is the key of the CARotation in the bundle Secret. One write changes it together with the bundle.
const CARotationKey = "ca-rotation"

// CAPhase is a phase of a rotation of the Talos CA. Source: Talos, pkg/rotate/pki/talos.
type CAPhase string

// The phases, in order. They are stored in Secrets: never rename one.
const (
	// CAAccept issues from the old CA, and also accepts the new one.
	CAAccept CAPhase = "Accept"

	// CAIssue issues from the new CA, and also accepts the old one.
	CAIssue CAPhase = "Issue"

	// CADrop accepts only the new CA.
	CADrop CAPhase = "Drop"
)

// CARotation is the state of the last rotation of a cluster's Talos CA. The zero value means that there has been none.
//
// In every phase, the bundle has the CA that issues: nodes and clients sign with it, and also trust Accepted. A client therefore reaches
// the nodes of its own phase, and those of the phases before and after it.
type CARotation struct {
	// Request is the value of the annotation that started the rotation.
	Request string `json:"request"`

	// Phase is empty once the rotation has finished.
	Phase CAPhase `json:"phase,omitempty"`

	// New is the fingerprint of the new CA. Replaced are those of all CAs that have stopped issuing.
	New      string   `json:"new"`
	Replaced []string `json:"replaced,omitempty"`

	// Accepted is the PEM certificate of the CA that is trusted besides the bundle's. NewKey is its key during CAAccept.
	Accepted []byte `json:"accepted,omitempty"`
	NewKey   []byte `json:"newKey,omitempty"`
}

// Running reports whether a rotation has started and not finished.
func (r CARotation) Running() bool { return r.Phase != "" }

// Started reports whether a rotation has ever started.
func (r CARotation) Started() bool { return r.New != "" }

// CARotationOf reads the state from a bundle Secret.
func CARotationOf(object *corev1.Secret) (CARotation, error) {
	var rotation CARotation

	data, found := object.Data[CARotationKey]
	if !found {
		return rotation, nil
	}

	// The decoder's error may quote the key.
	if json.Unmarshal(data, &rotation) != nil || !rotation.complete() {
		return CARotation{}, fmt.Errorf("secret %s: key %q is not the state of a CA rotation: restore it from a backup", object.Name, CARotationKey)
	}

	return rotation, nil
}

func (r CARotation) complete() bool {
	switch r.Phase {
	case CAAccept:
		return checkAuthority(&x509.PEMEncodedCertificateAndKey{Crt: r.Accepted, Key: r.NewKey}) == nil
	case CAIssue:
		return len(Fingerprints(r.Accepted)) > 0
	case CADrop, "":
		return len(r.Accepted) == 0
	default:
		return false
	}
}

// AdvanceCARotation returns a copy of a bundle Secret in the next phase. If no rotation is running, it starts one for the request.
func AdvanceCARotation(object *corev1.Secret, request string, clock Clock) (*corev1.Secret, error) {
	rotation, err := CARotationOf(object)
	if err != nil {
		return nil, err
	}

	next := object.DeepCopy()

	switch rotation.Phase {
	case CAAccept:
		next.Data[BundleKey], err = rotation.swap(object, clock)
	case CAIssue:
		rotation.Phase, rotation.Accepted = CADrop, nil
	case CADrop:
		rotation.Phase = ""
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, controlplanev1.RotatedTalosCAAnnotation, rotation.Request)
	default:
		err = rotation.start(request, clock)
	}

	if err != nil {
		return nil, err
	}

	next.Data[CARotationKey], err = json.Marshal(rotation)

	return next, err
}

// start generates the new CA. It is backdated, because a node with a slow clock would reject it.
func (r *CARotation) start(request string, clock Clock) error {
	ca, err := machinerysecrets.NewTalosCA(clock.Now().Add(-clockSkew))
	if err != nil {
		return errors.New("failed to generate a Talos CA")
	}

	r.Request, r.Phase = request, CAAccept
	r.New, r.Accepted, r.NewKey = Fingerprints(ca.CrtPEM)[0], ca.CrtPEM, ca.KeyPEM

	return nil
}

// swap returns the encoded bundle with the new CA. The key of the old one is discarded.
func (r *CARotation) swap(object *corev1.Secret, clock Clock) ([]byte, error) {
	bundle, _, err := FromSecret(object, clock)
	if err != nil {
		return nil, err
	}

	old, err := talosCertificate(bundle)
	if err != nil {
		return nil, err
	}

	issuing := &x509.PEMEncodedCertificateAndKey{Crt: r.Accepted, Key: r.NewKey}

	r.Phase, r.Accepted, r.NewKey = CAIssue, bundle.Certs.OS.Crt, nil
	r.Replaced = append(r.Replaced, fingerprint(old))
	bundle.Certs.OS = issuing

	return Encode(bundle)
}

// CheckSameBundle is like the function of that name, and also accepts a supplied bundle whose Talos CA a rotation has replaced.
func (r CARotation) CheckSameBundle(bundle *Bundle, secretName string, supplied *Bundle) error {
	hasCA := supplied.Certs != nil && supplied.Certs.OS != nil
	if !hasCA || !r.HasReplaced(Fingerprints(supplied.Certs.OS.Crt)) {
		return CheckSameBundle(bundle, secretName, supplied)
	}

	rotated, certs := *supplied, *supplied.Certs
	certs.OS = bundle.Certs.OS
	rotated.Certs = &certs

	return CheckSameBundle(bundle, secretName, &rotated)
}

// HasReplaced reports whether any of the fingerprints is that of a replaced CA.
func (r CARotation) HasReplaced(fingerprints []string) bool {
	return slices.ContainsFunc(fingerprints, func(each string) bool { return slices.Contains(r.Replaced, each) })
}

// Fingerprints identifies the certificates in PEM data. It skips anything else.
func Fingerprints(data []byte) []string {
	var all []string
	for _, certificate := range parseCertificates(data) {
		all = append(all, fingerprint(certificate))
	}

	return all
}

// IssuerOf returns the fingerprint of the CA that has signed a certificate, or "" if it is none of the given ones. Both are PEM data.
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
