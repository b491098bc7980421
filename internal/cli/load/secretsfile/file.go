// SPDX-License-Identifier: Apache-2.0

package secretsfile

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
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/sops"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// File is the secrets file that init and adopt write beside a folder.
type File struct {
	Name string

	// Encrypt runs sops on the file.
	Encrypt bool
}

// Beside returns the default name of a folder's secrets file.
func Beside(directory string) string {
	absolute, _ := filepath.Abs(directory) // Without a working directory, no file can be opened either.

	return filepath.Join(directory, "..", filepath.Base(absolute)+"-secrets.yaml")
}

// Complete sets the default name, and checks it.
func (f *File) Complete(directory string) error {
	f.Name = cmp.Or(f.Name, Beside(directory))

	if inFolder(f.Name, directory) {
		return fmt.Errorf("--secrets-file is inside folder %s, which is meant for Git and kubectl: choose a file outside it", directory)
	}

	return Check(f.Name)
}

// Write writes the manifests of Secrets, and the cluster's state key. An existing file keeps its key and stays
// encrypted. It must hold nothing else that would be lost, because it may be the only copy.
func (f *File) Write(namespace, cluster string, ca statekey.CA, secrets []byte) error {
	present, err := f.read(namespace)
	if err != nil {
		return err
	}

	var key any = statekey.New(ca).Secret(namespace, cluster)

	for _, object := range present {
		f.Encrypt = f.Encrypt || object.Decrypted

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

	if err := f.checkKept(present, data, namespace); err != nil {
		return err
	}

	if f.Encrypt {
		if data, err = encryptSecrets(f.Name, data); err != nil {
			return fmt.Errorf("encrypt %s: %w", f.Name, err)
		}
	}

	if err := os.MkdirAll(filepath.Dir(f.Name), 0o755); err != nil {
		return err
	}

	if !f.Encrypt {
		return writeIgnored(f.Name, data)
	}

	if err := WritePrivate(f.Name, data); err != nil {
		return err
	}

	return setIgnored(f.Name, false)
}

func (f *File) read(namespace string) ([]*manifest.Object, error) {
	set, err := manifest.Load(manifest.Files{Names: []string{f.Name}}, namespace, admission.Embedded())

	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, differentContentError(f.Name)
	}

	for _, object := range set.All() {
		if object.Encrypted() {
			return nil, fmt.Errorf("%s already exists and is encrypted, and %w", f.Name, object.DecryptError)
		}
	}

	return set.All(), nil
}

// checkKept fails if overwriting the file with manifests would lose or change one of its present objects.
func (f *File) checkKept(objects []*manifest.Object, manifests []byte, namespace string) error {
	set, err := manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: bytes.NewReader(manifests)}, namespace, admission.Embedded())
	if err != nil {
		return err
	}

	for _, object := range objects {
		same := func(other *manifest.Object) bool {
			return reflect.DeepEqual(other.Unstructured(), object.Unstructured())
		}
		if !slices.ContainsFunc(set.All(), same) {
			return differentContentError(f.Name)
		}
	}

	return nil
}

// encryptSecrets encrypts Secrets with sops. It fails if the user's .sops.yaml rule leaves any value readable.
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

// Advice tells the user how to keep the file.
func (f *File) Advice() string {
	if f.Encrypt {
		return f.Name + " holds the cluster's secrets, encrypted with SOPS: commit it with the folder."
	}

	return f.Name + " holds the cluster's secrets, so .gitignore now lists it. To commit it, encrypt it with sops and remove that line."
}

// KubectlApply returns the command that applies the file and a folder. A client-side apply would copy each object into
// an annotation, which holds at most 256 KiB.
func (f *File) KubectlApply(directory string) string {
	if f.Encrypt {
		return prose.ShellWords("sops", "decrypt", f.Name) + " | " + prose.ShellWords("kubectl", "apply", "--server-side", "-f", "-", "-f", directory)
	}

	return prose.ShellWords("kubectl", "apply", "--server-side", "-f", f.Name, "-f", directory)
}

func inFolder(file, folder string) bool {
	file, fileErr := filepath.Abs(file)
	folder, folderErr := filepath.Abs(folder)

	return fileErr == nil && folderErr == nil && strings.HasPrefix(file, folder+string(filepath.Separator))
}
