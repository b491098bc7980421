// SPDX-License-Identifier: Apache-2.0

// Package sops runs the user's sops, with their keys and configuration. Plaintext passes only through pipes.
package sops

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
)

// exitNoKey is the exit status of sops when none of the user's keys fits.
const exitNoKey = 128

// plaintexts caches results by ciphertext: commands reload their input, and a key may need a touch or a passphrase.
var plaintexts sync.Map

// IsCiphertext reports whether sops has encrypted a value.
func IsCiphertext(value string) bool { return strings.HasPrefix(value, "ENC[AES256_GCM,") }

// Encrypt encrypts YAML by the creation rule that matches the file name. It writes no file.
func Encrypt(name string, plaintext []byte) ([]byte, error) {
	ciphertext, err := run(plaintext, "encrypt", "--input-type=yaml", "--filename-override="+name)
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		return nil, fmt.Errorf("sops failed: %s", bytes.TrimSpace(exit.Stderr))
	}

	return ciphertext, err
}

// Decrypt returns the YAML of an encrypted YAML or JSON file. Its errors omit the output of sops, which quotes values.
func Decrypt(ciphertext []byte) ([]byte, error) {
	if known, found := plaintexts.Load(string(ciphertext)); found {
		return []byte(known.(string)), nil //nolint:forcetypeassert // Only strings are stored.
	}

	format := "yaml"
	if json.Valid(ciphertext) {
		format = "json"
	}

	plaintext, err := run(ciphertext, "decrypt", "--input-type="+format)

	switch exit, failed := errors.AsType[*exec.ExitError](err); {
	case failed && exit.ExitCode() == exitNoKey:
		return nil, errors.New("sops has no key for it: provide one, such as with SOPS_AGE_KEY_FILE")
	case failed:
		return nil, fmt.Errorf("sops failed with %w: run 'sops decrypt' on the file for the cause, and use sops 3.10 or later", exit)
	case err != nil:
		return nil, err
	}

	plaintexts.Store(string(ciphertext), string(plaintext))

	return plaintext, nil
}

func run(input []byte, args ...string) ([]byte, error) {
	command := exec.Command("sops", append(args, "--output-type=yaml")...) //nolint:noctx // It may wait for the user, and Ctrl-C reaches it too.
	command.Stdin = bytes.NewReader(input)

	output, err := command.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errors.New("sops is not on the PATH: install sops 3.10 or later")
	}

	return output, err
}
