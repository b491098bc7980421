// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Subject is something that a rotation replaces.
type Subject string

// The values are stored in Secrets. Releases that could rotate only the Talos CA stored none.
const (
	TalosCA           Subject = ""
	KubernetesCA      Subject = "Kubernetes"
	EtcdCA            Subject = "EtcdCA"
	AggregatorCA      Subject = "AggregatorCA"
	ServiceAccountKey Subject = "ServiceAccountKey"
	EncryptionKey     Subject = "EncryptionKey"
	JoinToken         Subject = "JoinToken"
	BootstrapToken    Subject = "BootstrapToken"
	DiscoverySecret   Subject = "DiscoverySecret"

	// RestoredData is no part of the bundle: it gives the Secrets in a restored snapshot the current keys.
	RestoredData Subject = "RestoredData"

	// Endpoint is none either, and package apiendpoint stores its progress.
	Endpoint Subject = "Endpoint"
)

// CAs returns the subjects that are each rotated alone, in the order in which their requests are served.
func CAs() []Subject { return []Subject{TalosCA, KubernetesCA} }

// Keys returns the other subjects in the bundle. Those that are requested are rotated together, after the CAs.
func Keys() []Subject {
	return []Subject{EtcdCA, AggregatorCA, ServiceAccountKey, EncryptionKey, JoinToken, BootstrapToken, DiscoverySecret}
}

// All returns the subjects that can be requested.
func All() []Subject { return append(CAs(), Keys()...) }

// names holds each subject's name in a sentence, in a command, and in spec.rotate.
var names = map[Subject]struct{ words, argument, field string }{
	TalosCA:           {"Talos CA", "talos-ca", "talosCA"},
	KubernetesCA:      {"Kubernetes CA", "kubernetes-ca", "kubernetesCA"},
	EtcdCA:            {"etcd CA", "etcd-ca", "etcdCA"},
	AggregatorCA:      {"aggregator CA", "aggregator-ca", "aggregatorCA"},
	ServiceAccountKey: {"service account key", "service-account-key", "serviceAccountKey"},
	EncryptionKey:     {"encryption key", "encryption-key", "encryptionKey"},
	JoinToken:         {"join token", "join-token", "joinToken"},
	BootstrapToken:    {"bootstrap token", "bootstrap-token", "bootstrapToken"},
	DiscoverySecret:   {"discovery secret", "discovery-secret", "discoverySecret"},
	RestoredData:      {words: "keys of the restored Secrets"},
	Endpoint:          {words: "endpoint"},
}

func (s Subject) String() string { return names[s].words }

// Argument is the subject's name in the rotate command.
func (s Subject) Argument() string { return names[s].argument }

// Request is where a TalosControlPlane requests the rotation of one subject.
type Request struct {
	// Field is the name of the field in spec.rotate, and Value points to it.
	Field string
	Value *string

	// Retired is the annotation in which earlier releases stored the request, if they had one.
	Retired string
}

var retiredRequests = map[Subject]string{TalosCA: controlplanev1.RotateTalosCAAnnotation, KubernetesCA: controlplanev1.RotateKubernetesCAAnnotation}

// RequestOn locates the request for one of All in a TalosControlPlane.
func (s Subject) RequestOn(tcp *controlplanev1.TalosControlPlane) Request {
	spec := &tcp.Spec.Rotate
	values := map[Subject]*string{
		TalosCA: &spec.TalosCA, KubernetesCA: &spec.KubernetesCA, EtcdCA: &spec.EtcdCA, AggregatorCA: &spec.AggregatorCA,
		ServiceAccountKey: &spec.ServiceAccountKey, EncryptionKey: &spec.EncryptionKey,
		JoinToken: &spec.JoinToken, BootstrapToken: &spec.BootstrapToken, DiscoverySecret: &spec.DiscoverySecret,
	}

	return Request{Field: names[s].field, Value: values[s], Retired: retiredRequests[s]}
}

// RequestedBy returns the value with which a TalosControlPlane requests a rotation, or "". Validation rejects the field
// beside a stored annotation, so removing the field never brings an older request back.
func (s Subject) RequestedBy(tcp *controlplanev1.TalosControlPlane) string {
	request := s.RequestOn(tcp)
	if request.Value == nil { // it is none of All
		return ""
	}

	return cmp.Or(*request.Value, tcp.Annotations[request.Retired])
}

// finishedAnnotations of the bundle Secret have the request of the last finished rotation of each CA.
var finishedAnnotations = map[Subject]string{
	TalosCA: controlplanev1.RotatedTalosCAAnnotation, KubernetesCA: controlplanev1.RotatedKubernetesCAAnnotation,
}
