// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"
	stdx509 "crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CARotationKey is the key of the CARotation in the bundle Secret. One write changes it together with the bundle.
const CARotationKey = "ca-rotation"

// CA names a certificate authority that Ichor can rotate.
type CA string

// The values are stored in Secrets. Releases that could rotate only the Talos CA stored none.
const (
	TalosCA      CA = ""
	KubernetesCA CA = "Kubernetes"
)

// RotatableCAs returns the CAs in the order in which their requests are served.
func RotatableCAs() []CA { return []CA{TalosCA, KubernetesCA} }

func (c CA) String() string { return cmp.Or(string(c), "Talos") + " CA" }

func (c CA) in(bundle *Bundle) **x509.PEMEncodedCertificateAndKey {
	if c == KubernetesCA {
		return &bundle.Certs.K8s
	}

	return &bundle.Certs.OS
}

// CAPhase is a phase of a CA rotation. Source: Talos, pkg/rotate/pki.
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

// CARotation is the state of the last rotation of one of a cluster's CAs. The zero value means that none has run.
//
// In every phase, the bundle has the CA that issues: nodes and clients sign with it, and also trust Accepted. A client
// therefore reaches the nodes of its own phase, and those of the phases before and after it.
type CARotation struct {
	CA CA `json:"ca,omitempty"`

	// Request and KubernetesRequest are the values of spec.rotate that started the last rotation of each CA.
	Request           string `json:"request"`
	KubernetesRequest string `json:"kubernetesRequest,omitempty"`

	// Phase is empty once the rotation has finished.
	Phase CAPhase `json:"phase,omitempty"`

	// New is the fingerprint of the new CA. Replaced are those of all CAs that have stopped issuing.
	New      string   `json:"new"`
	Replaced []string `json:"replaced,omitempty"`

	// Accepted is the PEM certificate of the CA that is trusted besides the bundle's. NewKey is its key during CAAccept.
	Accepted []byte `json:"accepted,omitempty"`
	NewKey   []byte `json:"newKey,omitempty"`

	// FormerKubernetesCAs are the replaced Kubernetes CAs in PEM, which identify the cluster's older etcd snapshots.
	FormerKubernetesCAs [][]byte `json:"formerKubernetesCAs,omitempty"`

	// Switched is when new pods began to get the new Kubernetes CA. StalePods names those still older at CADrop.
	Switched  time.Time `json:"switched,omitzero"`
	StalePods string    `json:"stalePods,omitempty"`
}

// Running reports whether a rotation has started and not finished.
func (r CARotation) Running() bool { return r.Phase != "" }

// Started reports whether a rotation has ever started.
func (r CARotation) Started() bool { return r.New != "" }

// Rotates reports whether the running rotation is that of a CA.
func (r CARotation) Rotates(ca CA) bool { return r.Running() && r.CA == ca }

// RequestFor returns the request that started the last rotation of a CA, or "" if there has been none.
func (r CARotation) RequestFor(ca CA) string {
	if ca == KubernetesCA {
		return r.KubernetesRequest
	}

	return r.Request
}

// AcceptedFor returns the PEM certificate that is trusted besides one of the bundle's CAs, or nil.
func (r CARotation) AcceptedFor(ca CA) []byte {
	if r.CA != ca {
		return nil
	}

	return r.Accepted
}

// TrustProblem returns why a client that trusts cas must be renewed, or "". cas is PEM, with the issuing CA first.
func (r CARotation) TrustProblem(ca CA, cas []byte) string {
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

// CARotationOf reads the state from a bundle Secret.
func CARotationOf(object *corev1.Secret) (CARotation, error) {
	var rotation CARotation

	data, found := object.Data[CARotationKey]
	if !found {
		return rotation, nil
	}

	// The decoder's error may quote the key.
	if json.Unmarshal(data, &rotation) != nil || !rotation.valid() {
		return CARotation{}, fmt.Errorf("secret %s: key %q is not the state of a CA rotation: restore it from a backup", object.Name, CARotationKey)
	}

	return rotation, nil
}

func (r CARotation) valid() bool {
	if !slices.Contains(RotatableCAs(), r.CA) {
		return false
	}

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

// CAStep is the input of AdvanceCARotation.
type CAStep struct {
	// CA and Request start a rotation if none is running.
	CA      CA
	Request string

	// StalePods is recorded when CAIssue ends.
	StalePods string
}

// AdvanceCARotation returns a copy of a bundle Secret in the next phase of its rotation, or with Switched recorded.
func AdvanceCARotation(object *corev1.Secret, step CAStep, clock Clock) (*corev1.Secret, error) {
	rotation, err := CARotationOf(object)
	if err != nil {
		return nil, err
	}

	bundle, _, err := FromSecret(object, clock)
	if err != nil {
		return nil, err
	}

	next := object.DeepCopy()

	switch {
	case rotation.Phase == CAAccept:
		rotation.swap(bundle)
		next.Data[BundleKey], err = Encode(bundle)
	case rotation.AwaitsSwitch():
		rotation.Switched = clock.Now().UTC().Truncate(time.Second)
	case rotation.Phase == CAIssue:
		rotation.Phase = CADrop
		rotation.Accepted = nil
		rotation.StalePods = step.StalePods
	case rotation.Phase == CADrop:
		rotation.Phase = ""
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, rotation.CA.FinishedAnnotation(), rotation.RequestFor(rotation.CA))
	default:
		err = rotation.start(step, clock.Now())
	}

	if err != nil {
		return nil, err
	}

	next.Data[CARotationKey], err = json.Marshal(rotation)

	return next, err
}

// start begins a rotation with a new CA. That is backdated, because a node with a slow clock would reject it.
func (r *CARotation) start(step CAStep, now time.Time) (err error) {
	var ca *x509.CertificateAuthority

	if step.CA == KubernetesCA {
		r.KubernetesRequest = step.Request
		r.Switched = time.Time{}
		ca, err = machinerysecrets.NewKubernetesCA(now.Add(-clockSkew), nil)
	} else {
		r.Request = step.Request
		ca, err = machinerysecrets.NewTalosCA(now.Add(-clockSkew))
	}

	if err != nil {
		return fmt.Errorf("failed to generate a %s", step.CA)
	}

	r.CA = step.CA
	r.Phase = CAAccept
	r.StalePods = ""
	r.New = Fingerprints(ca.CrtPEM)[0]
	r.Accepted = ca.CrtPEM
	r.NewKey = ca.KeyPEM

	return nil
}

// swap makes the new CA the bundle's issuing one, and of the old CA keeps only the certificate. bundle must pass Check.
func (r *CARotation) swap(bundle *Bundle) {
	issuing := r.CA.in(bundle)
	old := (*issuing).Crt
	*issuing = &x509.PEMEncodedCertificateAndKey{Crt: r.Accepted, Key: r.NewKey}

	r.Phase = CAIssue
	r.Accepted = old
	r.NewKey = nil
	r.Replaced = append(r.Replaced, Fingerprints(old)[0])

	if r.CA == KubernetesCA {
		r.FormerKubernetesCAs = append(r.FormerKubernetesCAs, old)
	}
}

// CheckSameBundle is like the package's CheckSameBundle, but accepts supplied CAs that a rotation has since replaced.
func (r CARotation) CheckSameBundle(bundle *Bundle, secretName string, supplied *Bundle) error {
	if supplied.Certs == nil {
		return CheckSameBundle(bundle, secretName, supplied)
	}

	rotated := *supplied
	rotated.Certs = new(*supplied.Certs)

	for _, ca := range RotatableCAs() {
		if pair := ca.in(&rotated); *pair != nil && r.HasReplaced(Fingerprints((*pair).Crt)) {
			*pair = *ca.in(bundle)
		}
	}

	return CheckSameBundle(bundle, secretName, &rotated)
}

// HasReplaced reports whether any of the fingerprints is that of a replaced CA.
func (r CARotation) HasReplaced(fingerprints []string) bool {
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
