// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// A Secret's value is the prefix, a nonce and the box. Source: Kubernetes, storage/value/encrypt/secretbox.
const (
	secretsPrefix   = "/registry/secrets/"
	secretboxPrefix = "k8s:enc:secretbox:v1:key2:"
	aescbcPrefix    = "k8s:enc:aescbc:v1:key1:"
	nonceSize       = 24
	keySize         = 32
)

// UndecryptableSecret returns the NAMESPACE/NAME of a Secret in a snapshot file that none of the keys opens, or "". It
// checks only those that are encrypted as Talos does by default.
func UndecryptableSecret(file string, keys []secrets.Value) (string, error) {
	values, err := Values(file, func(key string) bool { return strings.HasPrefix(key, secretsPrefix) })

	for name, value := range values {
		if !slices.ContainsFunc(keys, func(key secrets.Value) bool { return opens(key, value) }) {
			return strings.TrimPrefix(name, secretsPrefix), nil
		}
	}

	return "", err
}

func opens(key secrets.Value, value []byte) bool {
	sealed, isSecretbox := bytes.CutPrefix(value, []byte(secretboxPrefix))
	if !isSecretbox { // AES-CBC cannot tell a wrong key, but Talos has only ever had one
		return key.AESCBC != "" || !bytes.HasPrefix(value, []byte(aescbcPrefix))
	}

	raw, err := base64.StdEncoding.DecodeString(string(key.Key))
	if err != nil || len(raw) != keySize || len(sealed) < nonceSize {
		return false
	}

	_, opened := secretbox.Open(nil, sealed[nonceSize:], (*[nonceSize]byte)(sealed), (*[keySize]byte)(raw))

	return opened
}
