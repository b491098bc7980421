// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"go.yaml.in/yaml/v4"
	sigsyaml "sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// translation is the conversion of one old TalosConfig spec for one contract.
type translation struct {
	surroundings

	input machineconfig.Input
	allow []rules.ID

	// base is the generated config, and patched is the result of the old patches.
	base, patched machineryconfig.Provider
	samples       []sample

	// variableEndpoint is the control-plane endpoint of the old patches, if that has a variable.
	variableEndpoint string

	spec   bootstrapv1.TalosConfigSpec
	result *convert.Result

	// warnings describe differences from the old config, and rejections are the errors of Ichor's validation.
	warnings, rejections []string
}

// rejected begins the warning about a result that is equivalent but invalid.
const rejected = "is converted, but Ichor rejects it until you correct this"

// translate converts an object's config with each candidate contract, and keeps the result with the fewest rejections.
func (c *conversion) translate(o *object) (*translation, error) {
	if err := checkConfig(o.config()); err != nil {
		return nil, err
	}

	contracts, certain, err := c.contractsFor(o)
	if err != nil {
		return nil, err
	}

	var best *translation

	for _, contract := range contracts {
		t, failed := c.translateFor(o, contract)
		err = cmp.Or(err, failed)

		if failed == nil && (best == nil || len(t.rejections) < len(best.rejections)) {
			best = t
		}
	}

	if best == nil {
		return nil, err
	}

	if !certain {
		c.warn(o, "talosVersion names no fixed version of Talos 1, so configContract is %s, which newer releases read too: pass --contract to choose another",
			best.spec.ConfigContract)
	}

	for _, warning := range best.warnings {
		c.warn(o, "%s", warning)
	}

	for _, rejection := range best.rejections {
		c.warn(o, "%s: %s", rejected, rejection)
	}

	c.note("comments within the old patches are not kept")
	c.adviseOnVersions(o, best)

	return best, nil
}

var configFields = map[string]yaml.Kind{
	"generateType": yaml.ScalarNode, "talosVersion": yaml.ScalarNode, "data": yaml.ScalarNode, "hostname": yaml.MappingNode,
	"configPatches": yaml.SequenceNode, "strategicPatches": yaml.SequenceNode, "imageFactory": yaml.MappingNode,
}

// isControlPlaneType has each generateType with which the old provider generates a config.
var isControlPlaneType = map[string]bool{"init": true, "controlplane": true, "join": false, "worker": false}

func checkConfig(config *yaml.Node) error {
	generateType := yamlsyntax.Text(config, "/generateType")

	if generateType == "none" {
		return errors.New("generateType none has a complete config with the cluster's secrets: convert its data as a file of its own, or use migrate")
	}

	if _, known := isControlPlaneType[generateType]; !known {
		return errors.New("generateType must be controlplane or worker; if this is a kustomize patch, convert the output of kubectl kustomize instead")
	}

	if config.Decode(new(any)) != nil {
		return errors.New("a key is repeated in the config: remove one of them")
	}

	var errs []error

	for pair := range slices.Chunk(config.Content, 2) {
		switch kind, known := configFields[pair[0].Value]; {
		case !known:
			errs = append(errs, fmt.Errorf("%s (line %d): Ichor has no such field: remove it", pair[0].Value, pair[0].Line))
		case pair[1].Kind != kind && pair[1].ShortTag() != "!!null":
			errs = append(errs, fmt.Errorf("%s (line %d): has the wrong type: correct it, or substitute its variable", pair[0].Value, pair[0].Line))
		}
	}

	if source := yamlsyntax.Text(config, "/hostname/source"); source != "" && HostnameSource(source) == "" {
		errs = append(errs, errors.New("hostname.source: must be MachineName or InfrastructureName"))
	}

	return errors.Join(errs...)
}

var minorVersion = regexp.MustCompile(`^v?(1\.\d+)`)

// contractsFor returns the contracts that an object may have been written for, the most likely first. certain is false
// for a guess: without a talosVersion, the old provider used that of its own release, which is unknown.
func (c *conversion) contractsFor(o *object) (contracts []version.Contract, certain bool, err error) {
	given := yamlsyntax.Text(o.config(), "/talosVersion")
	fixed := minorVersion.MatchString(given)

	if (!fixed && !c.Contract.IsZero()) || c.overridesVersion(o) {
		return []version.Contract{c.Contract}, true, nil
	}

	if match := minorVersion.FindStringSubmatch(c.variables.withDefaults(given)); match != nil {
		contract, err := version.ParseContract("v" + match[1])

		return []version.Contract{contract}, fixed, err
	}

	patches, err := patchesOf(o.config())

	// Talos applies JSON patches only to a config with one document, and this is the last contract that generates one.
	singleDocument, _ := version.ParseContract("v1.11")
	if slices.ContainsFunc(patches, func(p patch) bool { return convert.IsJSONPatch(p.root) }) {
		return []version.Contract{singleDocument}, false, err
	}

	return slices.Insert(version.Supported(), 1, singleDocument), false, err
}

// overridesVersion reports whether an object's talosVersion is newer than the contract that the user has specified.
func (c *conversion) overridesVersion(o *object) bool {
	match := minorVersion.FindStringSubmatch(yamlsyntax.Text(o.config(), "/talosVersion"))
	if match == nil || c.Contract.IsZero() {
		return false
	}

	contract, err := version.ParseContract("v" + match[1])

	return err != nil || c.Contract.Less(contract)
}

// patch is a JSON patch or one document of a strategic patch.
type patch struct {
	field string
	root  *yaml.Node
}

// patchesOf returns new trees of the patches, in the order in which the old provider applies them.
func patchesOf(config *yaml.Node) ([]patch, error) {
	var (
		patches []patch
		errs    []error
	)

	add := func(field string, at *yaml.Node, text string) {
		field = fmt.Sprintf("%s (line %d)", field, at.Line)

		documents, err := convert.Parse([]byte(text))
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", field, err))
		}

		for _, document := range documents {
			patches = append(patches, patch{field, document.Content[0]})
		}
	}

	if operations := yamlsyntax.Find(config, "/configPatches"); operations != nil && len(operations.Content) > 0 {
		text, err := asKubernetesReadsIt(operations)
		errs = append(errs, err)

		add("configPatches", operations, text)
	}

	for i, item := range yamlsyntax.Items(config, "/strategicPatches") {
		if item.Kind != yaml.ScalarNode {
			errs = append(errs, fmt.Errorf("strategicPatches[%d] (line %d): must be a string: put a | before it", i, item.Line))
		}

		// A template writes $$patch, so that variable substitution leaves $patch.
		add(fmt.Sprintf("strategicPatches[%d]", i), item, strings.ReplaceAll(item.Value, "$$patch:", "$patch:"))
	}

	return patches, errors.Join(errs...)
}

// asKubernetesReadsIt converts a node to JSON by the rules of YAML 1.1, in which yes and off are booleans.
func asKubernetesReadsIt(node *yaml.Node) (string, error) {
	text, err := dump(node)
	if err != nil {
		return "", err
	}

	data, err := sigsyaml.YAMLToJSON([]byte(text))
	if err != nil {
		return "", errors.New("configPatches: cannot be converted to JSON")
	}

	return string(data), nil
}

// generate starts a translation: it builds the config that the old provider would, from a base config and the patches.
func (c *conversion) generate(o *object, contract version.Contract) (_ *translation, err error) {
	t := &translation{surroundings: c.surroundingsOf(o), allow: slices.Clone(c.Allow)}
	t.spec.ConfigContract = contract.String()
	t.input = machineconfig.Input{Cluster: convert.SampleCluster(), Machine: t.machine(o), Bundle: c.bundle, PlaceholderBundle: true, Contract: contract}
	t.input.Cluster.Namespace = o.namespace()

	if t.base, err = machineconfig.Base(&t.input); err != nil {
		return nil, err
	}

	return t, t.applyPatches(o.config())
}

func (c *conversion) translateFor(o *object, contract version.Contract) (*translation, error) {
	t, err := c.generate(o, contract)
	if err != nil {
		return nil, err
	}

	if err = t.carryImage(o); err != nil {
		return nil, err
	}

	if err = t.extractClusterValues(); err != nil {
		return nil, err
	}

	name := c.distinctName(o, patchName(o.name(), t.input.Machine.ControlPlane))

	t.result, err = convert.Difference(t.base, t.patched, convert.Options{
		Name: name + valuesSuffix, Namespace: o.namespace(), Layer: bootstrapv1.PatchLayerPool, Secrets: c.Options.Secrets, Allow: t.allow,
	})
	if err != nil {
		return nil, err
	}

	t.result.Patch.Name = name
	if !t.result.Empty() {
		t.spec.PatchRefs = []bootstrapv1.PatchReference{{Name: name}}
	}

	return t, t.verify(o)
}

func (s surroundings) machine(o *object) machineconfig.Machine {
	kubernetes := cmp.Or(o.field("/spec/version"), s.owner.field("/spec/template/spec/version"), s.owner.field("/spec/version"))
	kubernetes = "v" + strings.TrimPrefix(kubernetes, "v")

	if _, err := version.ParseKubernetes(kubernetes); err != nil {
		kubernetes = convert.SampleKubernetes
	}

	return machineconfig.Machine{
		Name: o.name(), Kind: machineconfig.KindMachine, KubernetesVersion: kubernetes,
		ControlPlane: isControlPlaneType[yamlsyntax.Text(o.config(), "/generateType")],
	}
}

// valuesSuffix follows the name of a patch in those of its Secret and ConfigMap.
const valuesSuffix = "-values"

// distinctName reserves and returns a patch name, numbered if it is taken in any namespace, as overlays change those.
func (c *conversion) distinctName(o *object, preferred string) string {
	owner := o.kind() + "/" + o.name()
	name := preferred
	hasName := func(other *object) bool {
		return other.name() == name+valuesSuffix || (other.name() == name && other.kind() == machineconfig.KindTalosConfigPatch)
	}

	for i := 2; cmp.Or(c.patchOwners[name], owner) != owner || slices.ContainsFunc(c.objects, hasName); i++ {
		name = fmt.Sprint(preferred, "-", i)
	}

	c.patchOwners[name] = owner

	return name
}

// patchName adds the role to owner unless it has it, because a control plane and a template may have the same name.
func patchName(owner string, controlPlane bool) string {
	switch {
	case controlPlane && !strings.Contains(owner, "control"):
		return owner + "-control-plane"
	case !controlPlane && !strings.Contains(owner, "worker"):
		return owner + "-workers"
	default:
		return owner
	}
}
