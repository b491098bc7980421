// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"go.yaml.in/yaml/v4"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// clusterValue is a Talos setting that Ichor takes from the Cluster.
type clusterValue struct {
	// legacy is the pointer in the legacy document. Its last token is also the field's name in documents of the kind.
	legacy, kind string
	// field is the path in the Cluster.
	field string
	// target returns where to decode the value to.
	target func(*clusterv1.Cluster) any
}

var endpointValue = clusterValue{"/cluster/controlPlane/endpoint", k8s.KubeClusterConfig, "spec.controlPlaneEndpoint", func(c *clusterv1.Cluster) any {
	return (*endpoint)(&c.Spec.ControlPlaneEndpoint)
}}

var clusterValues = []clusterValue{
	{"/cluster/clusterName", k8s.KubeClusterConfig, "metadata.name", func(c *clusterv1.Cluster) any { return &c.Name }},
	endpointValue,
	{"/cluster/network/dnsDomain", k8s.KubeNetworkConfig, "spec.clusterNetwork.serviceDomain", func(c *clusterv1.Cluster) any {
		return &c.Spec.ClusterNetwork.ServiceDomain
	}},
	{"/cluster/network/podSubnets", k8s.KubeNetworkConfig, "spec.clusterNetwork.pods.cidrBlocks", func(c *clusterv1.Cluster) any {
		return &c.Spec.ClusterNetwork.Pods.CIDRBlocks
	}},
	{"/cluster/network/serviceSubnets", k8s.KubeNetworkConfig, "spec.clusterNetwork.services.cidrBlocks", func(c *clusterv1.Cluster) any {
		return &c.Spec.ClusterNetwork.Services.CIDRBlocks
	}},
}

// pointer returns the location of the value in a document, or "" if its kind has no such value.
func (v clusterValue) pointer(id merge.ID) string {
	switch id.Kind {
	case merge.LegacyKind:
		return v.legacy
	case v.kind:
		return "/" + path.Base(v.legacy)
	default:
		return ""
	}
}

// clusterPlace is where the input sets a field of the Cluster.
type clusterPlace struct {
	field string
	place Place
}

// FindInCluster returns the input location of a Cluster field, such as "spec.clusterNetwork.pods.cidrBlocks[0]".
func (r *Result) FindInCluster(field string) (Place, bool) {
	for _, each := range slices.Backward(r.inCluster) {
		if strings.HasPrefix(field, each.field) {
			return each.place, true
		}
	}

	return Place{}, false
}

// endpoint decodes a control-plane URL.
type endpoint clusterv1.APIEndpoint

// UnmarshalText accepts https://host[:port].
func (e *endpoint) UnmarshalText(text []byte) error {
	parsed, err := url.Parse(string(text))
	if err != nil || "https://"+parsed.Host != strings.TrimSuffix(string(text), "/") {
		return errors.New("must have the form https://host:port")
	}

	port, err := strconv.ParseUint(cmp.Or(parsed.Port(), "443"), 10, 16)
	e.Host = parsed.Hostname()
	e.Port = int32(port)

	return err
}

// checkEndpoint reports a malformed endpoint in a complete config, which cannot be converted without one.
func (s *source) checkEndpoint() {
	pointer := endpointValue.pointer(s.id)
	if node := yamlsyntax.Find(s.root, pointer); pointer != "" && node != nil && node.Decode(&endpoint{}) != nil {
		s.addError(pointer, node.Line, "must have the form https://host:port: set the cluster's real endpoint")
	}
}

// extractClusterValues moves the values that belong on the Cluster out of a document, with a note for each. Malformed
// values stay, so that they are reported as errors.
func (c *converter) extractClusterValues(s *source) {
	for _, value := range clusterValues {
		pointer := value.pointer(s.id)
		if pointer == "" || (value.kind == k8s.KubeNetworkConfig && slices.Contains(c.options.Allow, rules.ClusterNetwork)) {
			continue
		}

		node := yamlsyntax.Find(s.root, pointer)
		into := value.target(&c.out.Cluster)
		if node != nil {
			c.out.inCluster = append(c.out.inCluster, clusterPlace{value.field, s.at(pointer)})
		}

		if node == nil || yamlsyntax.IsNull(node) || node.Kind == yaml.MappingNode || node.Decode(into) != nil {
			continue
		}

		advice := asJSON(into)
		if name := c.out.Cluster.Name; into == &c.out.Cluster.Name && validClusterName(name) != name {
			advice = fmt.Sprintf("%q, because Kubernetes rejects the name %q; to keep that name in Talos, set spec.identity.name of the TalosClusterConfig",
				validClusterName(name), name)
		}

		c.note(s.at(pointer), "left out of the patch: set %s of the Cluster to %s", value.field, advice)
		s.drop(pointer)
	}
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// validClusterName returns the name, or a similar one if it is not valid both as an object name and as a label value.
func validClusterName(name string) string {
	if len(validation.IsDNS1123Subdomain(name))+len(validation.IsValidLabelValue(name)) == 0 {
		return name
	}

	name = notInName.ReplaceAllString(strings.ToLower(name), "-")

	return cmp.Or(strings.Trim(name[:min(len(name), validation.LabelValueMaxLength)], "-"), "cluster")
}

func (c *converter) note(place Place, format string, args ...any) {
	c.out.Notes = append(c.out.Notes, Fault{Place: place, Message: fmt.Sprintf(format, args...)})
}

// asJSON formats a value for a note, from where it can be copied into a manifest.
func asJSON(value any) string {
	var out strings.Builder

	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // API types always encode

	return strings.TrimSpace(out.String())
}

// identityKeys identify a document rather than configure anything.
var identityKeys = []string{"apiVersion", "kind", "name", "version"}

func hasSettings(root *yaml.Node) bool {
	for pair := range slices.Chunk(root.Content, 2) {
		if !slices.Contains(identityKeys, pair[0].Value) {
			return true
		}
	}

	return false
}
