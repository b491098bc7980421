// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// write writes the secrets file, the notes, and then the patch with its ConfigMap.
func (o *ConvertOptions) write(result *convert.Result) error {
	var objects []any

	if result.Empty() {
		defer o.PrintNote("no settings are left for a TalosConfigPatch, so none is printed")
	} else {
		objects = append(objects, result.Patch)
	}

	if result.ConfigMap != nil {
		objects = append(objects, result.ConfigMap)
	}

	output, err := console.Encode(o.Output, objects...)
	if err != nil {
		return err
	}

	if err = o.writeSecrets(result); err != nil {
		return fmt.Errorf("write the Secret: %w", err)
	}

	for _, note := range result.Notes {
		o.PrintNote(note.String())
	}

	if pinned, ok := machineconfig.ParsePatch(result.Patch).Kubernetes(); ok {
		o.PrintNote(fmt.Sprintf("an image in the patch pins Kubernetes %s: set that version on the TalosControlPlane or MachineDeployment, "+
			"and remove the image unless you need another registry or variant", pinned))
	}

	if result.Comments {
		o.PrintNote("comments are not kept")
	}

	if _, err = o.Out.Write(output); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	return nil
}

func (o *ConvertOptions) writeSecrets(result *convert.Result) error {
	var (
		objects []any
		notes   []string
	)

	if result.Secret != nil {
		objects = append(objects, result.Secret)
		notes = append(notes, "credentials are in Secret "+result.Secret.Name)
	}

	if whole := result.Whole; whole != nil && whole.Bundle != nil {
		objects = append(objects, whole.Bundle)
		notes = append(notes, "the secrets bundle for spec.secretsRef of the TalosClusterConfig is in Secret "+whole.Bundle.Name)
	}

	if len(objects) == 0 {
		if o.SecretsFile != "" {
			o.PrintNote("no credentials were recognized in the documents: " + o.SecretsFile + " is not written")
		}

		return nil
	}

	data, err := console.Encode(o.Output, objects...)
	if err != nil {
		return err
	}

	if err = secretsfile.WriteOnce(o.SecretsFile, data); err != nil {
		return err
	}

	for _, note := range notes {
		o.PrintNote(note + ", whose manifest is in " + o.SecretsFile + ": keep that file out of Git, or encrypt it, and apply it with the patch")
	}

	return nil
}
