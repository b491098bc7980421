// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// unnamedValues stands for the name of a patch's Secret and ConfigMap until the patch has a name.
const unnamedValues = "ichor-adopt-values"

const hostnameKind = "HostnameConfig"

// setting is the smallest part of a patch that can move to another layer: a field, whole documents, or a deletion.
type setting struct {
	// location is a kind with the path of a field, such as "Config/machine/network/hostname".
	location string

	// documents is the JSON of a list of documents that holds only the setting. It is empty for a deletion.
	documents string
	deletion  bootstrapv1.PatchDeletion

	// secrets and public are the JSON of the values that the documents refer to, by key.
	secrets, public string

	// usesValues is set if the documents have placeholders.
	usesValues bool
}

// splitDepth is how deep the fields of an unnamed document can be in different layers. Other kinds stay whole.
var splitDepth = map[string]int{
	merge.LegacyKind: 3, "KubeNodeConfig": 2, "SysctlConfig": 2, "SysfsConfig": 2, "KubeletConfig": 1, "KubeAPIServerConfig": 1, "ResolverConfig": 1,
}

// splitMaps are below that depth, but their entries are independent, and often only one of them differs between nodes.
var splitMaps = []string{"Config/machine/kubelet/extraArgs", "KubeletConfig/extraArgs"}

// orderedKinds are evaluated in the order of their documents, which therefore stay together.
var orderedKinds = []string{"KubeAuthorizerConfig", "LinkAliasConfig"}

// settingsOf splits a converted patch into the smallest settings that can move to a shared patch separately.
func settingsOf(result *convert.Result) ([]setting, error) {
	var documents []map[string]any

	if err := recode(result.Patch.Spec.Documents, &documents); err != nil {
		return nil, err
	}

	s := &splitter{result: result}

	for _, kind := range orderedKinds {
		if all := xslices.Filter(documents, func(d map[string]any) bool { return d["kind"] == kind }); len(all) > 0 {
			s.add(kind, all...)
		}
	}

	for _, document := range documents {
		if kind, _ := document["kind"].(string); !slices.Contains(orderedKinds, kind) {
			s.split(kind, document)
		}
	}

	// A node with its own hostname needs no deletion of the generated one. That deletion could end up in a shared
	// patch, which would leave new machines without any hostname.
	named := slices.ContainsFunc(s.settings, func(each setting) bool { return each.under(legacyHostnameLocation, hostnameKind) })

	for _, deletion := range result.Patch.Spec.Deletions {
		if deletion.Kind != hostnameKind || !named {
			s.settings = append(s.settings, setting{location: deletion.Kind + deletion.Path, deletion: deletion})
		}
	}

	return s.settings, nil
}

const legacyHostnameLocation = "Config/machine/network/hostname"

type splitter struct {
	result   *convert.Result
	settings []setting
}

// split adds a setting for each part of a document that nodes can share, down to its splitDepth and into splitMaps.
func (s *splitter) split(kind string, document map[string]any) {
	var visit func(path []string, value any)

	// The first element of a path is the field that holds the document's body.
	visit = func(path []string, value any) {
		location := strings.Join(append([]string{kind}, path[1:]...), "/")
		divisible := len(path) <= splitDepth[kind] || slices.Contains(splitMaps, location)

		if fields, _ := value.(map[string]any); len(fields) > 0 && divisible && !isReference(fields) {
			for _, key := range slices.Sorted(maps.Keys(fields)) {
				visit(append(slices.Clone(path), key), fields[key])
			}

			return
		}

		// Older contracts spell out the default registries, which changes nothing in a patch.
		if location == "Config/cluster/discovery/registries" && asJSON(value) == `{"kubernetes":{},"service":{}}` {
			return
		}

		for _, key := range slices.Backward(path[1:]) {
			value = map[string]any{key: value}
		}

		s.add(location, map[string]any{"kind": kind, path[0]: value})
	}

	for field, body := range document {
		if field != "kind" {
			visit([]string{field}, body)
		}
	}
}

func (s *splitter) add(location string, documents ...map[string]any) {
	secrets := map[string]string{}
	public := map[string]string{}

	for _, document := range documents {
		eachReference(document, "", func(reference map[string]any, field string) {
			if key, _ := reference["key"].(string); field == "configMapKeyRef" {
				public[key] = s.result.ConfigMap.Data[key]
			} else {
				secrets[key] = s.result.Secret.StringData[key]
			}
		})
	}

	s.settings = append(s.settings, setting{location: location, documents: asJSON(documents), secrets: asJSON(secrets), public: asJSON(public)})
}

func isReference(fields map[string]any) bool { return fields["name"] == unnamedValues }

// eachReference visits the references to a patch's Secret or ConfigMap, each with the field that holds it.
func eachReference(value any, field string, visit func(reference map[string]any, field string)) {
	switch typed := value.(type) {
	case []any:
		for _, item := range typed {
			eachReference(item, field, visit)
		}
	case map[string]any:
		if isReference(typed) {
			visit(typed, field)

			return
		}

		for key, inner := range typed {
			eachReference(inner, key, visit)
		}
	}
}

// under reports whether the setting is at or below one of the locations.
func (s setting) under(locations ...string) bool {
	return slices.ContainsFunc(locations, func(location string) bool { return strings.HasPrefix(s.location+"/", location+"/") })
}

// deletesEarly reports whether the setting is a deletion that can move to the earlier patch of deletions. The deletion
// of a required document must stay in the patch with the legacy section that replaces it.
func (s setting) deletesEarly() bool {
	needsLegacySection := len(rules.CheckDeletion(merge.ID{Kind: s.deletion.Kind, Name: s.deletion.Name}, s.deletion.Path, nil)) > 0

	return s.documents == "" && !needsLegacySection
}

// staticAddressField matches the fields of a link that hold its own addresses.
var staticAddressField = regexp.MustCompile(`"(addresses|cidr)":`)

// identifiesNode reports whether the setting has a hostname or a static address, which two nodes cannot share.
func (s setting) identifiesNode() bool {
	return s.under(legacyHostnameLocation) || (s.under(hostnameKind) && strings.Contains(s.documents, `"hostname":`)) ||
		(s.under(hostSpecific...) && staticAddressField.MatchString(s.documents))
}

type joined struct {
	documents       []map[string]any
	deletions       []bootstrapv1.PatchDeletion
	secrets, public map[string]string
}

// join is the reverse of settingsOf. values is the name of the patch's Secret and ConfigMap.
func join(settings []setting, values string) (*joined, error) {
	out := &joined{}

	for _, each := range settings {
		if each.documents == "" {
			out.deletions = append(out.deletions, each.deletion)

			continue
		}

		var documents []map[string]any

		if err := errors.Join(decode(each.documents, &documents), decode(each.secrets, &out.secrets), decode(each.public, &out.public)); err != nil {
			return nil, err
		}

		for _, document := range documents {
			eachReference(document, "", func(reference map[string]any, _ string) { reference["name"] = values })
			out.add(document)
		}
	}

	return out, nil
}

func (j *joined) add(document map[string]any) {
	kind, _ := document["kind"].(string)

	if i := slices.IndexFunc(j.documents, func(d map[string]any) bool { return d["kind"] == kind }); i >= 0 && splitDepth[kind] > 0 {
		mergeFields(j.documents[i], document)
	} else {
		j.documents = append(j.documents, document)
	}
}

func mergeFields(into, from map[string]any) {
	for key, value := range from {
		present, both := into[key].(map[string]any)

		if fields, _ := value.(map[string]any); both {
			mergeFields(present, fields)
		} else {
			into[key] = value
		}
	}
}

// asJSON encodes what was decoded from JSON, which cannot fail.
func asJSON(value any) string {
	encoded, _ := json.Marshal(value)

	return string(encoded)
}

// decode unmarshals JSON, and keeps numbers as json.Number so that large ones stay exact.
func decode(text string, into any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()

	return decoder.Decode(into)
}

func recode(from, into any) error {
	encoded, err := json.Marshal(from)
	if err != nil {
		return err
	}

	return decode(string(encoded), into)
}
