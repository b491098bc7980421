// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"cmp"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

// secretNode is a node in the tree of a document type's secret fields. Descendants of a secret node are secret. A nil
// node is valid and has no secrets.
type secretNode struct {
	secret bool
	names  map[string]*secretNode
	any    *secretNode // elements of a list or map
}

var secretLeaf = &secretNode{secret: true}

// namedLeaf marks a field that is considered secret only because of its name.
var namedLeaf = &secretNode{secret: true}

// exempts reports whether a value is exempt from masking: a boolean is not secret, whatever its name suggests.
func (n *secretNode) exempts(text string) bool {
	return n == namedLeaf && (text == "true" || text == "false")
}

func (n *secretNode) isSecret() bool { return n != nil && n.secret }

func (n *secretNode) child(name string) *secretNode {
	switch {
	case n == nil:
		return nil
	case n.secret:
		return n
	}

	return n.names[name]
}

// element returns the node of a map entry, or for key "" of a list element. Credential-like keys are secret in any map.
func (n *secretNode) element(key string) *secretNode {
	if n != nil {
		if n == namedLeaf && (key == "kind" || key == "apiVersion") {
			return nil // These only give the type of an object that has a credential-like name.
		}

		if n.secret {
			return n
		}

		if named, ok := n.names[key]; ok {
			return named
		}

		if n.any != nil {
			return n.any
		}
	}

	if isCredentialKey(key) {
		return namedLeaf
	}

	return nil
}

// isCredentialKey reports whether the key contains a keyword from Talos' redaction audit.
func isCredentialKey(key string) bool {
	key = strings.ToLower(key)
	keywords := []string{"password", "passphrase", "token", "secret", "privatekey", "presharedkey", "apikey"}

	return slices.ContainsFunc(keywords, func(keyword string) bool { return strings.Contains(key, keyword) })
}

// add marks the field at a path as secret. "*" stands for every element.
func (n *secretNode) add(tokens []string) {
	for _, token := range tokens {
		if token == "*" {
			n.any = cmp.Or(n.any, &secretNode{})
			n = n.any

			continue
		}

		if n.names == nil {
			n.names = map[string]*secretNode{}
		}

		n.names[token] = cmp.Or(n.names[token], &secretNode{})
		n = n.names[token]
	}

	n.secret = n.secret || len(tokens) > 0
}

// contentSecrets are fields that Talos does not redact but that carry
// credentials in practice: whole files, manifests, headers, environments.
var contentSecrets = map[string][]string{
	LegacyKind: {
		"/machine/env/*",
		"/machine/files/*/content",
		"/machine/pods/*/spec/containers/*/env/*/value",
		"/machine/pods/*/spec/initContainers/*/env/*/value",
		"/machine/kubelet/credentialProviderConfig/providers/*/env/*/value",
		"/cluster/extraManifestHeaders/*",
		"/cluster/inlineManifests/*/contents",
		"/cluster/apiServer/env/*",
		"/cluster/controllerManager/env/*",
		"/cluster/scheduler/env/*",
	},
	"ContainerConfig":              {"/environment/*"},
	"CRICustomizationConfig":       {"/content"},
	"EnvironmentConfig":            {"/variables/*"},
	"EtcFileConfig":                {"/contents"},
	"ExtensionServiceConfig":       {"/environment/*", "/configFiles/*/content"},
	"KubeAPIServerConfig":          {"/env/*"},
	"KubeControllerManagerConfig":  {"/env/*"},
	"KubeCredentialProviderConfig": {"/configuration/providers/*/env/*/value"},
	// Redact covers this free-form value, but addRedacted cannot detect that, because fill does not populate this path.
	"KubeEtcdEncryptionConfig":   {"/config/resources/*/providers/*/*/keys/*/secret"},
	"KubeExternalManifestConfig": {"/headers/*"},
	"KubeInlineManifestConfig":   {"/manifest"},
	"KubeSchedulerConfig":        {"/env/*"},
	"KubeStaticPodConfig": {
		"/pod/spec/containers/*/env/*/value",
		"/pod/spec/initContainers/*/env/*/value",
	},
}

var secretPlaces sync.Map // of reflect.Type to *secretNode

// secretsOf returns the secret fields of a document's type: those in contentSecrets, and those that Talos' Redact
// changes in a fully populated document.
func secretsOf(doc config.Document) *secretNode {
	t := reflect.TypeOf(doc)
	if known, ok := secretPlaces.Load(t); ok {
		return known.(*secretNode) //nolint:forcetypeassert // only nodes are stored
	}

	n := &secretNode{}

	for _, pattern := range contentSecrets[IDOf(doc).Kind] {
		n.add(strings.Split(pattern[1:], "/"))
	}

	if !n.addRedacted(t) {
		// If detection fails, treat the whole document as secret.
		n = secretLeaf
	}

	secretPlaces.Store(t, n)

	return n
}

// hasSecrets reports whether the node, or one below it, is secret.
func (n *secretNode) hasSecrets() bool { return n.secret || n.any != nil || len(n.names) > 0 }

// CanHoldCredentials reports whether a kind of document has fields for them. Its errors must repeat no unknown key or
// value, which may be a password after a slip in the syntax.
func CanHoldCredentials(kind string) bool {
	empty, err := headOf(ID{Kind: kind}).prototype()

	return err != nil || secretsOf(empty).hasSecrets()
}

// addRedacted adds the fields that Redact changes and reports whether detection succeeded.
func (n *secretNode) addRedacted(t reflect.Type) (ok bool) {
	defer func() {
		if recover() != nil {
			ok = false
		}
	}()

	p, err := planFor(t.Elem())
	if err != nil {
		return false
	}

	filled, redacted := reflect.New(t.Elem()), reflect.New(t.Elem())
	fill(filled.Elem(), p)
	fill(redacted.Elem(), p)

	secretDoc, isSecretDoc := reflect.TypeAssert[config.SecretDocument](redacted)
	if !isSecretDoc {
		return true
	}

	secretDoc.Redact(Mask)

	visitDifferences(filled.Elem(), redacted.Elem(), p, nil, n.add)

	return true
}

const filling = "x"

// fill populates every field of a document with a placeholder.
func fill(v reflect.Value, p *plan) {
	switch p.shape {
	case shapePointer:
		v.Set(reflect.New(p.elem.typ))
		fill(v.Elem(), p.elem)
	case shapeStruct:
		for i := range p.fields {
			fill(p.fields[i].at(v), p.fields[i].plan)
		}
	case shapeList:
		v.Set(reflect.MakeSlice(p.typ, 1, 1))
		fill(v.Index(0), p.elem)
	case shapeMap:
		elem := reflect.New(p.elem.typ).Elem()
		fill(elem, p.elem)
		v.Set(reflect.MakeMap(p.typ))
		v.SetMapIndex(reflect.ValueOf(filling).Convert(p.typ.Key()), elem)
	case shapeFreeForm:
		v.Set(reflect.ValueOf(meta.Unstructured{Object: map[string]any{filling: filling}}))
	case shapeScalar:
		fillScalar(v, p)
	}
}

// fillScalar sets a placeholder. A URL gets a join token, which is the only part of it that Talos redacts.
func fillScalar(v reflect.Value, p *plan) {
	u := &url.URL{Scheme: "https", Host: filling, RawQuery: "jointoken=" + filling}

	switch {
	case p.typ == urlType:
		v.Set(reflect.ValueOf(meta.URL{URL: u}))
	case p.typ == endpointType:
		v.Set(reflect.ValueOf(v1alpha1.Endpoint{URL: u}))
	case v.Kind() == reflect.String:
		v.SetString(filling)
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		v.SetBytes([]byte(filling))
	}
}

// visitDifferences visits the paths at which two populated documents differ.
func visitDifferences(a, b reflect.Value, p *plan, path []string, visit func([]string)) {
	switch p.shape {
	case shapePointer:
		if !a.IsNil() && !b.IsNil() {
			visitDifferences(a.Elem(), b.Elem(), p.elem, path, visit)

			return
		}
	case shapeStruct:
		for i := range p.fields {
			f := &p.fields[i]
			visitDifferences(f.at(a), f.at(b), f.plan, append(path, f.name), visit)
		}

		return
	case shapeList:
		if a.Len() == 1 && b.Len() == 1 {
			visitDifferences(a.Index(0), b.Index(0), p.elem, append(path, "*"), visit)

			return
		}
	case shapeMap:
		key := reflect.ValueOf(filling).Convert(p.typ.Key())
		if va, vb := a.MapIndex(key), b.MapIndex(key); a.Len() == 1 && b.Len() == 1 && va.IsValid() && vb.IsValid() {
			visitDifferences(va, vb, p.elem, append(path, "*"), visit)

			return
		}
	case shapeScalar, shapeFreeForm:
	}

	if !reflect.DeepEqual(a.Interface(), b.Interface()) {
		visit(path)
	}
}
