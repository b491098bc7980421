// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// MaxCredential bounds a credential that comes out of a Secret, in bytes: some ten times what the longest key, token or
// chain of certificates has. Other content is bounded by the machine config, which a Secret of at most 1 MiB holds.
const MaxCredential = 64 << 10

// CheckValue returns an error if a Secret or ConfigMap value cannot be used in a machine config: it is not UTF-8,
// contains NUL, or exceeds maxBytes (0 means no limit). The error begins with a verb, so that the caller can prefix the
// key's name, and never quotes the value.
func CheckValue(value string, maxBytes int) error {
	switch {
	case maxBytes != 0 && len(value) > maxBytes:
		return fmt.Errorf("has %d bytes, but at most %d are allowed", len(value), maxBytes)
	case !utf8.ValidString(value):
		return errors.New("is not valid UTF-8, which Talos requires here")
	case strings.Contains(value, "\x00"):
		return errors.New("must not contain a NUL character")
	default:
		return nil
	}
}

// unmarshalArguments reads a list of strings, or one string as a list of one.
func unmarshalArguments(data []byte, out *[]string) error {
	if len(data) > 0 && data[0] == '[' {
		var list []string

		if err := json.Unmarshal(data, &list); err != nil {
			return errors.New("must be a string or a list of strings")
		}

		*out = list

		return nil
	}

	var one string

	if err := json.Unmarshal(data, &one); err != nil {
		return errors.New("must be a string or a list of strings")
	}

	*out = []string{one}

	return nil
}

// talosArguments returns a single value as a string instead of a list, because Talos 1.12 accepts no lists here.
func talosArguments(values []string) any {
	if len(values) == 1 {
		return values[0]
	}

	return append([]string{}, values...)
}
