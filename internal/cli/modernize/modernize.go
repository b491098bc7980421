// SPDX-License-Identifier: Apache-2.0

package modernize

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"go.yaml.in/yaml/v4"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
)

// contract is the config contract whose documents are written.
const contract = "v1.14"

// Result is a rewritten folder.
type Result struct {
	// Changed holds the new content of the files that change, and Set the objects of all files.
	Changed Files
	Set     *manifest.Set

	// Kept explains each section that stays in the legacy document.
	Kept []string
}

// Loader reads the objects of a folder whose files have the given content.
type Loader func(Files) (*manifest.Set, error)

// verifier compares edited files with the original ones.
type verifier struct {
	load     Loader
	original *inventory.Renderer
	configs  map[manifest.Ref]configchange.Config
}

// Rewrite moves each section that every machine keeps unchanged. It writes no file.
func Rewrite(original *manifest.Set, load Loader) (Result, error) {
	files := Files{}

	for _, name := range original.FileNames() {
		var err error
		if files[name], err = manifest.Read(name, nil); err != nil {
			return Result{}, err
		}
	}

	v := &verifier{load: load, original: inventory.NewPreviewRenderer(original)}

	var err error
	if v.configs, err = normalConfigs(original, v.original); err != nil {
		return Result{}, err
	}

	var result Result

	current, err := files.edit(machineconfig.KindTalosClusterConfig, useDocuments)
	if err == nil {
		result.Set, err = v.verify(current)
	}

	if err != nil {
		return Result{}, err
	}

	for _, section := range modern.Sections() {
		edited, err := current.edit(machineconfig.KindTalosConfigPatch, moveSection(section))
		if err == nil && maps.EqualFunc(edited, current, bytes.Equal) {
			continue
		}

		var set *manifest.Set
		if err == nil {
			set, err = v.verify(edited)
		}

		if err != nil {
			result.Kept = append(result.Kept, fmt.Sprintf("the %s settings stay in the legacy document: %v", section.Name, err))

			continue
		}

		current, result.Set = edited, set
	}

	maps.DeleteFunc(current, func(name string, content []byte) bool { return bytes.Equal(content, files[name]) })
	result.Changed = current

	return result, nil
}

func useDocuments(clusterConfig *yaml.Node) (bool, error) {
	const field = "/spec/talos/configDocuments"

	changed := modern.Text(clusterConfig, field) != contract
	modern.Set(clusterConfig, field, modern.Scalar(contract))

	return changed, nil
}

// verify returns the objects of the files if they are valid, and give each machine the settings that it had.
func (v *verifier) verify(files Files) (*manifest.Set, error) {
	set, err := v.load(files)
	if err != nil {
		return nil, err
	}

	if i := slices.IndexFunc(set.Problems, func(problem manifest.Problem) bool { return !problem.Warning }); i >= 0 {
		return nil, fmt.Errorf("%s would be invalid: %s: %s", set.Problems[i].Object.Ref, set.Problems[i].Field, set.Problems[i].Message)
	}

	lacksField := func(config *bootstrapv1.TalosClusterConfig) bool { return config.Spec.Talos.ConfigDocuments == "" }
	if len(set.TalosClusterConfigs) == 0 || slices.ContainsFunc(set.TalosClusterConfigs, lacksField) {
		return nil, errors.New("spec.talos.configDocuments cannot be set: give each cluster a TalosClusterConfig that is a YAML document of its own")
	}

	renderer := inventory.NewPreviewRenderer(set)
	renderer.Pair(v.original)

	configs, err := normalConfigs(set, renderer)
	if err != nil {
		return nil, err
	}

	for _, machine := range slices.SortedFunc(maps.Keys(configs), func(a, b manifest.Ref) int { return strings.Compare(a.String(), b.String()) }) {
		if changes := configchange.Diff(v.configs[machine], configs[machine], version.Newest().Talos(), configchange.Node{}).Effective(); len(changes) > 0 {
			return nil, fmt.Errorf("%s would get other values at %s", machine, prose.Names(changes.Paths()))
		}
	}

	return set, nil
}

// normalConfigs returns each machine's config with all sections moved. Unlike the patches, a whole config moves without regard to how
// layers merge, so it is the reference for them.
func normalConfigs(set *manifest.Set, renderer *inventory.Renderer) (map[manifest.Ref]configchange.Config, error) {
	subjects, _, err := inventory.Subjects(set)
	if err != nil {
		return nil, err
	}

	if len(subjects) == 0 {
		return nil, errors.New("the files have no machine to verify the result with: pass all manifests of the cluster")
	}

	configs := map[manifest.Ref]configchange.Config{}

	for _, subject := range subjects {
		rendered, err := renderer.Render(subject, false)
		if missing := rendered.Omitted; err == nil && missing.Name != "" {
			return nil, fmt.Errorf("%s cannot be verified without %s %q: pass its file with -f too", subject.Ref, missing.Kind, missing.Name)
		}

		if err == nil {
			configs[subject.Ref], err = normalize(rendered.Bytes)
		}

		if err != nil {
			return nil, fmt.Errorf("%s: %w", subject.Ref, err)
		}
	}

	return configs, nil
}

func normalize(config []byte) (configchange.Config, error) {
	provider, err := configloader.NewFromBytes(config)
	if err != nil {
		return configchange.Config{}, errors.New("the rendered config cannot be loaded") // The cause may quote a secret.
	}

	merged := merge.New(provider)
	if err := errors.Join(modern.Move(merged, modern.Sections(), nil), modern.DropControlPlaneDocuments(merged)); err != nil {
		return configchange.Config{}, err
	}

	encoded, err := merged.Encode()
	if err != nil {
		return configchange.Config{}, err
	}

	return configchange.Parse(encoded)
}
