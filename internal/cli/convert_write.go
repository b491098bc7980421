// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/maesh-dev/ichor/internal/cli/convert"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// checkSecretsFile rejects an existing path that is not a regular file. A terminal or pipe would expose the secrets.
func checkSecretsFile(name string) error {
	switch info, err := os.Lstat(name); {
	case name == "" || errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return usagef("--secrets-file: %w", err)
	case !info.Mode().IsRegular():
		return usagef("--secrets-file is %s: must be a regular file", name)
	default:
		return nil
	}
}

// write writes the secrets file, the notes, and then the patch with its ConfigMap.
func (o *convertOptions) write(result *convert.Result) error {
	var objects []any

	if result.Empty() {
		defer o.printNote("no settings are left for a TalosConfigPatch, so none is printed")
	} else {
		objects = append(objects, result.Patch)
	}

	if result.ConfigMap != nil {
		objects = append(objects, result.ConfigMap)
	}

	output, err := encodeObjects(o.format, objects...)
	if err != nil {
		return err
	}

	if err = o.writeSecrets(result); err != nil {
		return fmt.Errorf("write the Secret: %w", err)
	}

	for _, note := range result.Notes {
		o.printNote(note.String())
	}

	if pinned, ok := machineconfig.ParsePatch(result.Patch).Kubernetes(); ok {
		o.printNote(fmt.Sprintf("an image in the patch pins Kubernetes %s: set that version on the TalosControlPlane or MachineDeployment, "+
			"and remove the image unless you need another registry or variant", pinned))
	}

	if result.Comments {
		o.printNote("comments are not kept")
	}

	if _, err = o.Out.Write(output); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	return nil
}

func (o *convertOptions) writeSecrets(result *convert.Result) error {
	var (
		objects []any
		notes   []string
	)

	if result.Secret != nil {
		objects, notes = append(objects, result.Secret), append(notes, "credentials are in Secret "+result.Secret.Name)
	}

	if whole := result.Whole; whole != nil && whole.Bundle != nil {
		objects = append(objects, whole.Bundle)
		notes = append(notes, "the secrets bundle for spec.secretsRef of the TalosClusterConfig is in Secret "+whole.Bundle.Name)
	}

	if len(objects) == 0 {
		if o.secretsFile != "" {
			o.printNote("no credentials were recognized in the documents: " + o.secretsFile + " is not written")
		}

		return nil
	}

	data, err := encodeObjects(o.format, objects...)
	if err != nil {
		return err
	}

	if err = writeSecretsFile(o.secretsFile, data); err != nil {
		return err
	}

	for _, note := range notes {
		o.printNote(note + ", whose manifest is in " + o.secretsFile + ": keep that file out of Git, or encrypt it, and apply it with the patch")
	}

	return nil
}

// writeSecretsFile returns an error if the file exists with different content, which may be the only copy. Rewriting identical
// content is allowed.
func writeSecretsFile(name string, data []byte) error {
	switch present, err := os.ReadFile(name); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !bytes.Equal(present, data):
		return differentContentError(name)
	}

	return writePrivate(name, data)
}

func differentContentError(name string) error {
	return fmt.Errorf("%s already exists with different content: delete it if it is no longer needed, or choose another file", name)
}

// writePrivate atomically writes a file that only its owner can read.
func writePrivate(name string, data []byte) (err error) {
	file, err := os.CreateTemp(filepath.Dir(name), ".secret-*") // created with mode 0600
	if err != nil {
		return err
	}

	defer func() {
		if err != nil {
			_ = os.Remove(file.Name()) // keep the original error
		}
	}()

	_, err = file.Write(data)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}

	return os.Rename(file.Name(), name)
}
