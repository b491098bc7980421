// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"bytes"
	"crypto/x509"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/certs"
	"sigs.k8s.io/cluster-api/util/secret"

	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// KubeconfigRenewalReason returns the reason to renew a kubeconfig, or "".
func KubeconfigRenewalReason(content []byte, cluster *clusterv1.Cluster, authority *corev1.Secret, rotation secrets.Rotation, now time.Time) string {
	config, err := restconfig.Parse(content)
	if err != nil {
		return "it cannot be read"
	}

	found, ok := config.Clusters[cluster.Name]

	switch {
	case !ok:
		return "it has no entry for the cluster"
	case found.Server != "https://"+apiendpoint.InUse(cluster).String():
		return "the endpoint has changed"
	case !sameCertificate(found.CertificateAuthorityData, authority.Data[secret.TLSCrtDataName]):
		return "the certificate authority has changed"
	case len(config.AuthInfos) == 0:
		return "it has no user"
	}

	for _, user := range config.AuthInfos {
		if why := userRenewalReason(user, authority, now); why != "" {
			return why
		}
	}

	return rotation.TrustProblem(secrets.KubernetesCA, found.CertificateAuthorityData)
}

func userRenewalReason(user *api.AuthInfo, authority *corev1.Secret, now time.Time) string {
	certificate, err := firstCertificate(user.ClientCertificateData)
	if err != nil {
		return "its client certificate cannot be read"
	}

	parent, err := firstCertificate(authority.Data[secret.TLSCrtDataName])
	if err != nil {
		return "" // renewal cannot fix an invalid CA
	}

	// Cluster API copies NotBefore from the CA, so only NotAfter reveals the certificate's age.
	switch {
	case certificate.CheckSignatureFrom(parent) != nil:
		return "the certificate authority has changed"
	case now.After(certificate.NotAfter.Add(-certs.ClientCertificateRenewalDuration)):
		return "its client certificate is past half its lifetime"
	default:
		return ""
	}
}

func firstCertificate(content []byte) (*x509.Certificate, error) {
	all, err := cert.ParseCertsPEM(content)
	if err != nil {
		return nil, err
	}

	return all[0], nil // ParseCertsPEM fails if there is none.
}

func sameCertificate(a, b []byte) bool {
	one, err := firstCertificate(a)
	if err != nil {
		return false
	}

	other, err := firstCertificate(b)

	return err == nil && bytes.Equal(one.Raw, other.Raw)
}
