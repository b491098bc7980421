// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"crypto/rand"
	"crypto/rsa"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
	"sigs.k8s.io/cluster-api/util/certs"
)

// RSAAuthority returns the PEM certificate and key of a new RSA certificate authority, the only kind that CAPD accepts.
func RSAAuthority(name string) (certificate, key []byte, err error) {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, nil, err
	}

	signed, err := cert.NewSelfSignedCACert(cert.Config{CommonName: name}, private)
	if err != nil {
		return nil, nil, err
	}

	key, err = keyutil.MarshalPrivateKeyToPEM(private)

	return certs.EncodeCertPEM(signed), key, err
}
