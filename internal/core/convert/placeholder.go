// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"encoding/base64"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v4"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
	// placeholder replaces the secrets in both a config and the base config that it is compared with.
	placeholder = "placeholder"

	// minPEM is below the length of the shortest key in PEM form, an Ed25519 key.
	minPEM = 100
)

var (
	// pemField and textField match the pointers of the secrets among the values that come from the secrets bundle.
	pemField  = regexp.MustCompile(`/(ca|aggregatorCA|serviceAccount|crt|cert|key|privateKey)$|^/acceptedCAs/0$`)
	textField = regexp.MustCompile(`(/token|/id|/clusterID|/secret|Secret)$`)

	// neverEmptyField matches tokens, and the keys that a worker's config omits. It has the other CAs with an empty key.
	neverEmptyField = regexp.MustCompile(`/(token|(aggregatorCA|serviceAccount|etcd/ca)/key)$`)

	// placeholderText matches variables, templates, references to a secret store, and redactions.
	placeholderText = regexp.MustCompile(`(?i)[$<>{}* ]|://|\.\.\.|redacted`)
)

// isPlaceholder reports whether the value of a secret cannot be the real one.
func isPlaceholder(pointer string, node *yaml.Node) bool {
	switch {
	case node.Value == "" || yamlsyntax.IsNull(node):
		return neverEmptyField.MatchString(pointer)
	case pemField.MatchString(pointer):
		decoded, _ := base64.StdEncoding.DecodeString(node.Value) // a damaged secret is reported later

		return len(node.Value) < minPEM || !strings.Contains(node.Value+string(decoded), "-----BEGIN")
	default:
		return placeholderText.MatchString(node.Value)
	}
}

// secretValues returns, by pointer, the values of a document that come from the secrets bundle.
func (s *source) secretValues() map[string]*yaml.Node {
	values := map[string]*yaml.Node{}
	for _, pointer := range pointersIn(s.root) {
		node := yamlsyntax.Find(s.root, pointer) // nil below a repeated key
		isSecret := pemField.MatchString(pointer) || textField.MatchString(pointer)
		isAddition := s.id.Kind == merge.LegacyKind && strings.Contains(pointer, "/acceptedCAs")

		if node != nil && node.Kind == yaml.ScalarNode && isSecret && !isAddition && rules.FromBundle(s.id, pointer) {
			values[pointer] = node
		}
	}

	return values
}

// replacePlaceholders replaces all secrets of a complete config with those of placeholderBundle, if any is redacted.
func (c *converter) replacePlaceholders(file []*source) {
	parsed := slices.DeleteFunc(slices.Clone(file), func(s *source) bool { return s.done })

	place, found := firstPlaceholder(parsed)
	if !found {
		return
	}

	c.placeholders = true
	c.note(place, "is a placeholder, so the config is converted without its secrets, and no secrets bundle is written: Ichor generates one for a new cluster; "+
		"for an existing cluster, convert a control-plane config with the real values")

	for _, s := range parsed {
		if s.id.Kind == merge.LegacyKind {
			s.removeLegacySecrets()

			continue
		}

		for _, node := range s.secretValues() {
			*node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: placeholder, Line: node.Line}
			s.pruned = true
		}
	}
}

func firstPlaceholder(file []*source) (Place, bool) {
	for _, s := range file {
		values := s.secretValues()
		inFileOrder := func(a, b string) int { return cmp.Or(cmp.Compare(values[a].Line, values[b].Line), cmp.Compare(a, b)) }

		for _, pointer := range slices.SortedFunc(maps.Keys(values), inFileOrder) {
			if isPlaceholder(pointer, values[pointer]) {
				return s.at(pointer), true
			}
		}
	}

	return Place{}, false
}

// removeLegacySecrets removes the bundle's secrets from a legacy document. acceptedCAs stay, so that they are reported.
func (s *source) removeLegacySecrets() {
	for _, field := range machineconfigv1alpha1.OwnedFields() {
		if field.Owner == machineconfigv1alpha1.OwnerSecretsBundle && !strings.HasSuffix(field.Pointer, "/acceptedCAs") {
			prune(s.root, field.Pointer)
		}
	}

	s.pruned = true
}

func placeholderBundle() *secrets.Bundle {
	pair := &x509.PEMEncodedCertificateAndKey{Crt: []byte(placeholder), Key: []byte(placeholder)}

	return &secrets.Bundle{
		Cluster:    &machinerysecrets.Cluster{ID: placeholder, Secret: placeholder},
		Secrets:    &machinerysecrets.Secrets{BootstrapToken: placeholder, SecretboxEncryptionSecret: placeholder},
		TrustdInfo: &machinerysecrets.TrustdInfo{Token: placeholder},
		Certs:      &machinerysecrets.Certs{Etcd: pair, K8s: pair, K8sAggregator: pair, OS: pair, K8sServiceAccount: &x509.PEMEncodedKey{Key: pair.Key}},
	}
}
