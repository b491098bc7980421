// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"
)

// partialInterfaces expose only part of a document, and Talos type-asserts for the rest. These are compared whole.
var partialInterfaces = []reflect.Type{
	reflect.TypeFor[config.NetworkCommonLinkConfig](), reflect.TypeFor[config.NetworkDHCPConfig](),
	reflect.TypeFor[config.NetworkVirtualIPConfig](), reflect.TypeFor[config.NetworkCommonProbeConfig](),
}

// readMeaning stores a value that has several equivalent forms in one normal form. It returns false for other values.
func (v values) readMeaning(path string, value reflect.Value) bool {
	if slices.Contains(partialInterfaces, value.Type()) {
		return v.readEncoded(path, value.Interface())
	}

	switch typed := value.Interface().(type) {
	case []*x509.PEMEncodedCertificate:
		for _, certificate := range typed {
			v[path+"/"+strings.TrimSpace(string(certificate.Crt))] = true
		}

		return true
	case []string:
		return strings.HasSuffix(path, "/Environment") && v.readVariables(path, typed)
	case map[string]any:
		return strings.HasSuffix(path, "/Pod") && v.readPod(path, typed)
	default:
		return false
	}
}

// readEncoded stores a document in Talos' encoding, which omits empty lists, or as it is if encoding fails.
func (v values) readEncoded(path string, document any) bool {
	encoded, err := yaml.Marshal(document)
	if err != nil {
		v[path] = document
	} else {
		v[path] = string(encoded)
	}

	return true
}

// readVariables stores a list of NAME=value by name, so that the last assignment wins. It always returns true.
func (v values) readVariables(path string, variables []string) bool {
	for _, variable := range variables {
		name, _, _ := strings.Cut(variable, "=")
		v[path+"/"+name] = variable
	}

	return true
}

// readPod stores a static pod without the unknown fields that the kubelet ignores. It returns false for an invalid pod.
func (v values) readPod(path string, fields map[string]any) bool {
	var pod corev1.Pod

	encoded, err := json.Marshal(fields)
	if err != nil || kjson.UnmarshalCaseSensitivePreserveInts(encoded, &pod) != nil {
		return false
	}

	v[path] = pod

	return true
}

// The accessors of the keys that encrypt Secrets in etcd.
const (
	encryptionDocument = "/K8sEtcdEncryptionConfig"
	secretboxKey       = "/Cluster/SecretboxEncryptionSecret"
	aescbcKey          = "/Cluster/AESCBCEncryptionSecret"
)

// readEncryption stores the etcd encryption settings under one path, whether legacy fields or a document set them.
func (v values) readEncryption(c config.Config) {
	v.drop(encryptionDocument, secretboxKey, aescbcKey)
	v.read(encryptionDocument, reflect.ValueOf(EtcdEncryption(c)))
}

// EtcdEncryption returns the API server's encryption config as Talos writes it (k8stemplates). It holds secrets.
func EtcdEncryption(c config.Config) map[string]any {
	if document := c.K8sEtcdEncryptionConfig(); document != nil {
		return document.EtcdEncryptionConfig()
	}

	var providers []any

	add := func(cipher, name, secret string) {
		if secret != "" {
			providers = append(providers, map[string]any{cipher: map[string]any{"keys": []any{map[string]any{"name": name, "secret": secret}}}})
		}
	}

	add("secretbox", "key2", c.Cluster().SecretboxEncryptionSecret())
	add("aescbc", "key1", c.Cluster().AESCBCEncryptionSecret())

	providers = append(providers, map[string]any{"identity": map[string]any{}})

	return map[string]any{"resources": []any{map[string]any{"providers": providers, "resources": []any{"secrets"}}}}
}

func (v values) drop(accessors ...string) {
	maps.DeleteFunc(v, func(path string, _ any) bool {
		return slices.ContainsFunc(accessors, func(accessor string) bool { return strings.HasPrefix(path, accessor) })
	})
}
