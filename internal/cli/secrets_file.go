// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/cli/sops"
	"github.com/maesh-dev/ichor/internal/cli/statekey"
	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// secretsOutput is the secrets file that init and adopt write beside a folder.
type secretsOutput struct {
	name    string
	encrypt bool
}

func (s *secretsOutput) addFlags(command *cobra.Command) {
	command.Flags().StringVar(&s.name, "secrets-file", "", "file for the Secrets, outside the folder (default FOLDER-secrets.yaml)")
	command.Flags().BoolVar(&s.encrypt, "sops", false, "encrypt the secrets file with sops, by the rules of your .sops.yaml")
}

// defaultSecretsFile is beside the folder.
func defaultSecretsFile(directory string) string {
	absolute, _ := filepath.Abs(directory) // Without a working directory, no file can be opened either.

	return filepath.Join(directory, "..", filepath.Base(absolute)+"-secrets.yaml")
}

// complete sets the default name, and checks it.
func (s *secretsOutput) complete(directory string) error {
	s.name = cmp.Or(s.name, defaultSecretsFile(directory))

	if inFolder(s.name, directory) {
		return usagef("--secrets-file is inside folder %s, which is meant for Git and kubectl: choose a file outside it", directory)
	}

	return checkSecretsFile(s.name)
}

// write writes the manifests of Secrets, and the cluster's state key. An existing file keeps its key and stays encrypted.
// It must hold nothing else that would be lost, because it may be the only copy.
func (s *secretsOutput) write(namespace, cluster string, ca statekey.CA, secrets []byte) error {
	present, err := s.read(namespace)
	if err != nil {
		return err
	}

	var key any = statekey.New(ca).Secret(namespace, cluster)

	for _, object := range present {
		s.encrypt = s.encrypt || object.Decrypted

		if object.Ref == (manifest.Ref{Kind: "Secret", Namespace: namespace, Name: statekey.Name(cluster)}) {
			key = object.Unstructured().Object
		}
	}

	data, err := yamlsyntax.MarshalAll(key)
	if err != nil {
		return err
	}

	if len(secrets) > 0 {
		data = slices.Concat(secrets, []byte("---\n"), data)
	}

	if err := s.checkKept(present, data, namespace); err != nil {
		return err
	}

	if s.encrypt {
		if data, err = encryptSecrets(s.name, data); err != nil {
			return fmt.Errorf("encrypt %s: %w", s.name, err)
		}
	}

	if err := os.MkdirAll(filepath.Dir(s.name), 0o755); err != nil {
		return err
	}

	return writePrivate(s.name, data)
}

// read returns the objects of the file, if it exists.
func (s *secretsOutput) read(namespace string) ([]*manifest.Object, error) {
	set, err := manifest.Load(manifest.Files{Names: []string{s.name}}, namespace, crdRules())

	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, differentContentError(s.name)
	}

	for _, object := range set.All() {
		if object.Encrypted() {
			return nil, fmt.Errorf("%s already exists and is encrypted, and %w", s.name, object.DecryptError)
		}
	}

	return set.All(), nil
}

// checkKept fails unless the manifests have each of the objects.
func (s *secretsOutput) checkKept(objects []*manifest.Object, manifests []byte, namespace string) error {
	set, err := manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: bytes.NewReader(manifests)}, namespace, crdRules())
	if err != nil {
		return err
	}

	for _, object := range objects {
		same := func(other *manifest.Object) bool {
			return reflect.DeepEqual(other.Unstructured(), object.Unstructured())
		}
		if !slices.ContainsFunc(set.All(), same) {
			return differentContentError(s.name)
		}
	}

	return nil
}

// encryptSecrets fails if the user's creation rule, which may be meant for other files, leaves a value readable.
func encryptSecrets(name string, plaintext []byte) ([]byte, error) {
	ciphertext, err := sops.Encrypt(name, plaintext)
	if err != nil {
		return nil, err
	}

	for _, document := range manifest.Split(name, ciphertext) {
		var secret struct{ Data, StringData map[string]string }

		err := yaml.Unmarshal(document.Data, &secret)
		values := slices.AppendSeq(slices.Collect(maps.Values(secret.Data)), maps.Values(secret.StringData))

		if isReadable := func(value string) bool { return value != "" && !sops.IsCiphertext(value) }; err != nil || slices.ContainsFunc(values, isReadable) {
			return nil, errors.New("the rule in .sops.yaml leaves a secret unencrypted: set its encrypted_regex to ^(data|stringData)$")
		}
	}

	return ciphertext, nil
}

// advice tells the user how to keep the file.
func (s *secretsOutput) advice() string {
	if s.encrypt {
		return s.name + " holds the cluster's secrets, encrypted with SOPS: commit it with the folder."
	}

	return s.name + " holds the cluster's secrets: keep it out of Git, or encrypt it with sops."
}

// kubectlApply returns the command that applies the file and a folder.
func (s *secretsOutput) kubectlApply(directory string) string {
	if s.encrypt {
		return fmt.Sprintf("sops decrypt %s | kubectl apply -f - -f %s", s.name, directory)
	}

	return fmt.Sprintf("kubectl apply -f %s -f %s", s.name, directory)
}
