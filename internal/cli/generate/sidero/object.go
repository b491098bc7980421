// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

func (o *object) isSideroKind() bool {
	_, old := successor(o.field("/apiVersion"), o.kind())

	return old
}

func (o *object) isControlPlane() bool { return strings.HasPrefix(o.kind(), "TalosControlPlane") }

func (o *object) specPointer() string {
	if strings.HasSuffix(o.kind(), "Template") {
		return "/spec/template/spec"
	}

	return "/spec"
}

// config returns the old TalosConfig spec of an object, or nil.
func (o *object) config() *yaml.Node {
	spec := yamlsyntax.Find(o.root, o.specPointer())
	if !o.isControlPlane() {
		return spec
	}

	return cmp.Or(yamlsyntax.Find(spec, "/controlPlaneConfig/controlplane"), yamlsyntax.Find(spec, "/controlPlaneConfig/init"))
}

// convertObject returns the text of Ichor's object, followed by its patch. An overlay may have only some of the fields.
func (c *conversion) convertObject(o *object) (string, error) {
	// Edit a new tree, because the conversion of other objects still reads o.root.
	parsed, err := o.parse()
	if err != nil {
		return "", err
	}

	root := parsed[0].Content[0]
	root.Style = 0

	api, _ := successor(o.field("/apiVersion"), o.kind())
	yamlsyntax.Find(root, "/apiVersion").Value = api.String()
	modern.Remove(root, "/status")
	yamlsyntax.RemoveChild(yamlsyntax.Find(root, "/metadata/annotations"), corev1.LastAppliedConfigAnnotation)

	configPointer := o.specPointer()

	if spec := yamlsyntax.Find(root, configPointer); spec != nil && o.isControlPlane() {
		if err = c.convertControlPlane(o, spec); err != nil {
			return "", err
		}

		configPointer += "/talosConfigSpec"
	}

	if o.config() == nil {
		return o.encode(parsed)
	}

	t, err := c.translate(o)
	if err != nil {
		return "", err
	}

	spec, err := c.variables.tree(t.spec)
	if err != nil {
		return "", err
	}

	modern.Set(root, configPointer, spec)

	if err = c.admit(o, root); err != nil {
		return "", err
	}

	added, err := c.objectsOf(o, t)
	if err != nil {
		return "", err
	}

	if o.clusterConfig != nil {
		config, err := c.derive(o, o.clusterConfig)
		if err != nil {
			return "", err
		}

		added = append(added, config)
	}

	return o.encode(append(parsed, added...))
}

// encode returns documents in the format of the object that they replace. In JSON, several become a List.
func (o *object) encode(documents []*yaml.Node) (string, error) {
	if !json.Valid([]byte(o.text)) {
		return dump(documents...)
	}

	root := documents[0].Content[0]
	if len(documents) > 1 {
		items := &yaml.Node{Kind: yaml.SequenceNode, Content: append([]*yaml.Node{root}, documents[1:]...)}
		root = modern.Mapping("apiVersion", "v1", "kind", "List")
		modern.Set(root, "/items", items)
	}

	compact, err := asKubernetesReadsIt(root)
	if err != nil {
		return "", err
	}

	var indented bytes.Buffer

	err = json.Indent(&indented, []byte(compact), "", "  ")

	return indented.String(), err
}

const syncWave = "argocd.argoproj.io/sync-wave"

// derive returns the tree of a generated object, with the sync wave and the labels of its source. A manager's watch
// filter or a GitOps tool may select by those.
func (c *conversion) derive(source *object, generated metav1.Object) (*yaml.Node, error) {
	var inherited struct{ Labels, Annotations map[string]string }
	if metadata := yamlsyntax.Find(source.root, "/metadata"); metadata == nil || metadata.Decode(&inherited) != nil {
		return nil, errors.New("metadata: must be a map, and its labels and annotations must be maps of strings")
	}

	maps.DeleteFunc(inherited.Annotations, func(key, _ string) bool { return key != syncWave })
	generated.SetAnnotations(labels.Merge(inherited.Annotations, generated.GetAnnotations()))
	generated.SetLabels(labels.Merge(inherited.Labels, generated.GetLabels()))

	return c.variables.tree(generated)
}

// movedFields are the fields of a control plane that have another place in Ichor's. All others keep theirs.
var movedFields = [][2]string{
	{"/rolloutStrategy", "/rollout/strategy"},
	{"/machineNamingStrategy", "/machineNaming"},
	{"/machineTemplate/readinessGates", "/machineTemplate/spec/readinessGates"},
}

func (c *conversion) convertControlPlane(o *object, spec *yaml.Node) error {
	var fields map[string]any
	if spec.Decode(&fields) != nil {
		return errors.New("spec: must be a map in which no key is repeated")
	}

	configs, isMap := fields["controlPlaneConfig"].(map[string]any)
	isUnknown := func(key string) bool { return key != "controlplane" && key != "init" }

	if (fields["controlPlaneConfig"] != nil && !isMap) || slices.ContainsFunc(slices.Collect(maps.Keys(configs)), isUnknown) {
		return errors.New("controlPlaneConfig: the old providers read only its fields controlplane and init: move the others below controlplane")
	}

	if initDiffers(configs) {
		c.warn(o, "controlPlaneConfig.init is left out, because Ichor gives the first Machine the same config as the others: add what only it has to the patch")
	}

	modern.Remove(spec, "/controlPlaneConfig")

	if yamlsyntax.Text(spec, "/rolloutStrategy/type") == "OnDelete" {
		modern.Remove(spec, "/rolloutStrategy/rollingUpdate")
	}

	for _, each := range movedFields {
		if value := yamlsyntax.Find(spec, each[0]); value != nil {
			modern.Remove(spec, each[0])
			modern.Set(spec, each[1], value)
		}
	}

	ref := InfrastructureTemplate(fields)
	if ref.Name == "" {
		return nil
	}

	for _, pointer := range infrastructurePointers[1:] {
		modern.Remove(spec, pointer)
	}

	node, err := c.variables.tree(ref)
	modern.Set(spec, infrastructurePointers[0], node)

	return err
}

// initDiffers reports whether controlPlaneConfig.init has patches or data that its sibling controlplane does not share.
func initDiffers(configs map[string]any) bool {
	first, _ := configs["init"].(map[string]any)
	others, _ := configs["controlplane"].(map[string]any)
	differs := func(field string) bool { return first[field] != nil && !reflect.DeepEqual(first[field], others[field]) }

	return others != nil && slices.ContainsFunc([]string{"configPatches", "strategicPatches", "data"}, differs)
}

// objectsOf returns the patch of a translation with its ConfigMap, and records its Secret.
func (c *conversion) objectsOf(o *object, t *translation) ([]*yaml.Node, error) {
	if t.result.Empty() {
		return nil, nil
	}

	patch, err := c.derive(o, t.result.Patch)
	if err != nil {
		return nil, err
	}

	if err = errors.Join(c.variables.restoreSamples(patch, t.samples), c.admit(o, patch), c.keepSecret(o, t.result)); err != nil {
		return nil, err
	}

	if t.result.ConfigMap == nil {
		return []*yaml.Node{patch}, nil
	}

	configMap, err := c.derive(o, t.result.ConfigMap)

	return []*yaml.Node{patch, configMap}, err
}

func (c *conversion) keepSecret(o *object, result *convert.Result) error {
	if result.Secret == nil {
		return nil
	}

	tree, err := c.derive(o, result.Secret)
	if err != nil {
		return err
	}

	text, err := dump(tree)
	text = c.variables.restore(text)
	key := result.Secret.Namespace + "/" + result.Secret.Name

	if other, taken := c.credentials[key]; taken && other != text {
		return fmt.Errorf("another object needs Secret %s with other credentials: convert their files separately, each with its own --secrets-file",
			result.Secret.Name)
	}

	c.credentials[key] = text

	return err
}

// admit warns of what the API server would reject, except in fields with variables.
func (c *conversion) admit(o *object, root *yaml.Node) error {
	text, err := dump(root)
	if err != nil {
		return err
	}

	var content unstructured.Unstructured
	if utilyaml.Unmarshal([]byte(text), &content.Object) != nil {
		return errors.New("is not a valid Kubernetes object")
	}

	content.SetNamespace(metav1.NamespaceDefault)

	findings, err := admission.Embedded().Check(content.Object)

	for _, found := range findings {
		node := root
		for _, key := range yamlsyntax.PathTokens(found.Field) {
			if _, child := yamlsyntax.Child(node, key); child != nil {
				node = child
			}
		}

		if !placeholder.MatchString(node.Value) {
			c.warn(o, "%s: %s %s: %s", rejected, content.GetKind(), found.Field, found.Message)
		}
	}

	return err
}

func dump(documents ...*yaml.Node) (string, error) {
	texts := make([]string, len(documents))

	for i, document := range documents {
		data, err := yamlsyntax.Dump(document, false)
		if err != nil {
			return "", err
		}

		texts[i] = string(data)
	}

	return strings.Join(texts, "---\n"), nil
}
