// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/cli/load/sops"
)

// Encrypted reports whether the object is still encrypted with SOPS.
func (o *Object) Encrypted() bool { return o.hadSOPSMetadata || isEncrypted(o.content) }

// hidesContent reports whether an object has encrypted values, or has SOPS metadata and may be a Secret.
func (o *Object) hidesContent() bool {
	mayBeSecret := o.Kind == "Secret" || o.Kind == ""

	return hasCiphertext(o.content) || (o.hadSOPSMetadata && mayBeSecret)
}

// isEncrypted reports whether content has SOPS metadata or, like an encrypted List item, only encrypted values.
func isEncrypted(content map[string]any) bool {
	_, hasMetadata := content["sops"].(map[string]any)

	return hasMetadata || hasCiphertext(content)
}

func hasCiphertext(value any) bool {
	switch value := value.(type) {
	case string:
		return sops.IsCiphertext(value)
	case []any:
		return slices.ContainsFunc(value, hasCiphertext)
	case map[string]any:
		return hasCiphertext(slices.Collect(maps.Values(value)))
	default:
		return false
	}
}

// objects parses a file, and decrypts it with SOPS if needed. If that fails, the objects have a DecryptError.
func (f file) objects(namespace string) ([]*Object, error) {
	objects, err := f.parse(namespace)
	if !slices.ContainsFunc(objects, (*Object).Encrypted) {
		return objects, err
	}

	secrets, cause := f.decrypt(namespace)
	if cause == nil {
		objects = secrets
	}

	for _, object := range objects {
		object.Decrypted = cause == nil
		object.DecryptError = cause

		// sops adds its metadata to every document of a file, and removes it when it decrypts.
		_, object.hadSOPSMetadata = object.content["sops"].(map[string]any)
		if object.hadSOPSMetadata {
			delete(object.content, "sops")
		}
	}

	return objects, err
}

// decrypt returns a SOPS file's objects. It accepts only Secrets, because commands print the values of other kinds.
func (f file) decrypt(namespace string) ([]*Object, error) {
	plaintext, err := sops.Decrypt(f.data)
	if err != nil {
		return nil, err
	}

	objects, err := file{f.name, plaintext}.parse(namespace)

	switch isOtherKind := func(o *Object) bool { return o.GVK != corev1.SchemeGroupVersion.WithKind("Secret") }; {
	case err != nil || slices.ContainsFunc(objects, isOtherKind):
		return nil, errors.New("only a file of Secrets is decrypted: move the rest to a plain file")
	case slices.ContainsFunc(objects, (*Object).Encrypted):
		return nil, errors.New("a value in it is encrypted twice: replace it with its plaintext in 'sops edit'")
	default:
		return objects, nil
	}
}
