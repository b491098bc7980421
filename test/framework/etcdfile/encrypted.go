// SPDX-License-Identifier: Apache-2.0

package etcdfile

import (
	"encoding/base64"

	"golang.org/x/crypto/nacl/secretbox"
)

// EncryptedSecret returns a Secret, by NAMESPACE/NAME, as Talos' API server stores it with a key in base64.
// Source: Kubernetes, storage/value/encrypt/secretbox.
func EncryptedSecret(name, key string) Change {
	var (
		nonce [24]byte
		raw   [32]byte
	)

	decoded, _ := base64.StdEncoding.DecodeString(key)
	copy(raw[:], decoded)

	return Change{Key: "/registry/secrets/" + name, Value: "k8s:enc:secretbox:v1:key2:" + string(secretbox.Seal(nonce[:], []byte("value"), &nonce, &raw))}
}
