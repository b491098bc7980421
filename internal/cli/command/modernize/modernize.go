// SPDX-License-Identifier: Apache-2.0

package modernize

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"go.yaml.in/yaml/v4"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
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

type verifier struct {
	load     Loader
	original *inventory.Renderer
	configs  map[manifest.Ref]config

	// knownErrors are what validate reports for the original files.
	knownErrors []string
}

// config is a machine's config as it is rendered, and with all sections moved. Unlike the patches, a whole config moves
// without regard to how layers merge.
type config struct {
	rendered, moved configchange.Config
	controlPlane    bool
}

// Rewrite moves each legacy section into documents, unless a machine's settings would change. It writes no file.
func Rewrite(original *manifest.Set, load Loader) (Result, error) {
	files := Files{}

	for _, name := range original.FileNames() {
		var err error
		if files[name], err = manifest.Read(name, nil); err != nil {
			return Result{}, err
		}
	}

	v := &verifier{load: load, original: inventory.NewPreviewRenderer(original), knownErrors: analysis.Quietly(original).ErrorMessages()}

	var err error
	if v.configs, err = renderConfigs(original, v.original); err != nil {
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

		current = edited
		result.Set = set
	}

	maps.DeleteFunc(current, func(name string, content []byte) bool { return bytes.Equal(content, files[name]) })
	result.Changed = current

	return result, nil
}

func useDocuments(clusterConfig *yaml.Node) (bool, error) {
	const field = "/spec/talos/configDocuments"

	changed := yamlsyntax.Text(clusterConfig, field) != contract
	modern.Set(clusterConfig, field, yamlsyntax.Scalar(contract))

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

	configs, err := renderConfigs(set, renderer)
	if err != nil {
		return nil, err
	}

	for _, machine := range slices.SortedFunc(maps.Keys(configs), func(a, b manifest.Ref) int { return strings.Compare(a.String(), b.String()) }) {
		if paths := v.configs[machine].differences(configs[machine]); len(paths) > 0 {
			return nil, fmt.Errorf("%s would get other values at %s", machine, prose.Names(paths))
		}
	}

	// The message of a known error changes when its setting moves, so only an additional one counts.
	if found := analysis.Quietly(set).ErrorMessages(); len(found) > len(v.knownErrors) {
		added := slices.DeleteFunc(slices.Clone(found), func(message string) bool { return slices.Contains(v.knownErrors, message) })

		return nil, fmt.Errorf("validate would report: %s", append(added, found...)[0])
	}

	return set, nil
}

// formAccessors are what Talos reads differently in a setting's two forms. docs/how-to/modernize.md lists the effects.
var formAccessors = regexp.MustCompile(`^/(` + strings.Join([]string{
	`Cluster/Discovery/`, `DiscoveryServiceConfigs/`, `NetworkStaticHostConfig/`, `NetworkKubeSpanConfig/Filters$`, `K8sProxyConfig/UseConfigFile`,
	`K8sAPIServerConfig/(ExtraVolumes/\d+:ca-roots|InjectDefaultAuthorizers|UseAuthenticationConfig)`,
	`K8sAuthenticationConfig`, `K8sAuthorizerConfigs/\d+:(node|rbac)`,
}, "|") + `)`)

// controlPlaneAccessors match what a worker has only in the legacy form, and never reads.
var controlPlaneAccessors = regexp.MustCompile(`^/K8s(Admission|APIServerConfig|Audit|ControllerManager|CoreDNS|Flannel|InlineManifest|Proxy|Scheduler)`)

// differences returns the paths of the settings in which other differs from c. It first compares the two with their
// legacy fields moved into documents. That would hide an error in the move, so it then compares what Talos reads.
func (c config) differences(other config) []string {
	talos := version.Newest().Talos()

	if paths := configchange.Diff(c.moved, other.moved, talos, configchange.Node{}).Effective().Paths(); len(paths) > 0 {
		return paths
	}

	return slices.DeleteFunc(configchange.ReadDifferently(c.rendered, other.rendered, talos), func(path string) bool {
		return formAccessors.MatchString(path) || (!c.controlPlane && controlPlaneAccessors.MatchString(path))
	})
}

func renderConfigs(set *manifest.Set, renderer *inventory.Renderer) (map[manifest.Ref]config, error) {
	subjects, _, err := inventory.Subjects(set)
	if err != nil {
		return nil, err
	}

	if len(subjects) == 0 {
		return nil, errors.New("the files have no machine to verify the result with: pass all manifests of the cluster")
	}

	configs := map[manifest.Ref]config{}

	for _, subject := range subjects {
		rendered, err := renderer.Render(subject, false)
		if missing := rendered.Omitted; err == nil && missing.Name != "" {
			return nil, fmt.Errorf("%s cannot be verified without %s %q: pass its file with -f too", subject.Ref, missing.Kind, missing.Name)
		}

		if err == nil {
			configs[subject.Ref], err = parseConfig(rendered.Bytes, subject.Machine.ControlPlane)
		}

		if err != nil {
			return nil, fmt.Errorf("%s: %w", subject.Ref, err)
		}
	}

	return configs, nil
}

func parseConfig(encoded []byte, controlPlane bool) (config, error) {
	rendered, err := configchange.Parse(encoded)
	if err != nil {
		return config{}, err
	}

	moved, err := moveAll(encoded)

	return config{rendered, moved, controlPlane}, err
}

func moveAll(rendered []byte) (configchange.Config, error) {
	provider, err := configloader.NewFromBytes(rendered)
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
