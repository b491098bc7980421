// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/parallel"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// Options are the choices of the user.
type Options struct {
	// Name and Namespace are those of the Cluster.
	Name, Namespace string

	// NodeLabel is the label whose value is a Machine's name, for patches that select one node.
	NodeLabel string

	// FromTemplates is true if the configs come from templates. A setting of a pool's only node then belongs to the pool.
	FromTemplates bool

	// TalosVersion is that of the nodes that report none. It defaults to the tag of their installer image.
	TalosVersion string

	Allow []rules.ID
}

// Model holds the objects that render the configs of a cluster's nodes.
type Model struct {
	Options

	// Members has the control plane first.
	Members []*Member

	Endpoint clusterv1.APIEndpoint
	Network  clusterv1.ClusterNetwork

	ClusterConfig *bootstrapv1.TalosClusterConfig

	// Shared are the patches for several nodes, their ConfigMaps, and any TalosStorage.
	Shared []any

	// Bundle is the secrets bundle, and Secrets are what the patches and the TalosClusterConfig refer to.
	Bundle  *corev1.Secret
	Secrets []any

	Notes []string
}

// Analyze returns the model of a cluster, or everything that is wrong with its nodes.
func Analyze(nodes []Node, options Options) (*Model, error) {
	shared := caches{parser: configchange.NewParser(), running: machineconfig.NewRunningCache(), conversions: convert.NewCache()}

	members, err := parallel.Map(nodes, func(node Node) (*Member, error) { return load(node, options, shared) })
	if err != nil {
		return nil, err
	}

	model := &Model{Options: options, Members: members}

	if err := checkCluster(model.Members); err != nil {
		return nil, err
	}

	model.Members = slices.Concat(withRole(model.Members, true), withRole(model.Members, false))
	model.nameMembers()

	if err := errors.Join(checkMembers(model.Members), model.reduce()); err != nil {
		return nil, err
	}

	if err := model.keepIdentity(); err != nil {
		return nil, err
	}

	model.findAddresses()
	model.explainEndpoint()
	model.findLonghorn()
	model.ClusterConfig.Spec.Talos = model.talosSpec()

	return model, model.assignLayers()
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// maxNodeName leaves room in a label value for a number.
const maxNodeName = 56

func (model *Model) nameMembers() {
	taken := map[string]bool{}

	for _, m := range model.Members {
		if m.Name != "" {
			continue
		}

		file := strings.TrimSuffix(filepath.Base(m.Source), filepath.Ext(m.Source))
		name := notInName.ReplaceAllString(strings.ToLower(cmp.Or(m.hostname(), file)), "-")
		name = model.Name + "-" + strings.TrimPrefix(name, model.Name+"-")
		name = strings.TrimRight(name[:min(len(name), maxNodeName)], "-")

		m.Name = name
		for i := 2; taken[m.Name] || slices.Contains(sharedNames, strings.TrimPrefix(m.Name, model.Name)); i++ {
			m.Name = fmt.Sprintf("%s-%d", name, i)
		}

		taken[m.Name] = true
	}
}

// reduce converts each config to settings, and takes the cluster-wide values from the first control-plane node. The
// later verification finds nodes that disagree with it.
func (model *Model) reduce() error {
	model.chooseContracts()

	first, firstErr := model.Members[0].reduce(model.Options)
	if firstErr == nil {
		model.setClusterValues(first)
	}

	othersErr := parallel.Each(model.Members[1:], func(m *Member) error {
		_, err := m.reduce(model.Options)

		return err
	})

	return cmp.Or(errors.Join(firstErr, othersErr), model.checkKubernetes())
}

// reduce sets the member's Kubernetes version and settings.
func (m *Member) reduce(options Options) (*convert.Result, error) {
	result, err := m.convert(options, m.Contract)
	if err != nil {
		return nil, err
	}

	m.Kubernetes = result.Whole.Kubernetes

	if m.settings, err = settingsOf(result); err != nil {
		return nil, err
	}

	if m.ControlPlane && result.Whole.Bundle == nil {
		return nil, m.errorf("has placeholders instead of the cluster's secrets: pass the rendered config, or read the nodes with --talosconfig")
	}

	return result, nil
}

func (model *Model) setClusterValues(result *convert.Result) {
	model.Endpoint = result.Cluster.Spec.ControlPlaneEndpoint
	model.Network = result.Cluster.Spec.ClusterNetwork
	if model.Network.ServiceDomain == constants.DefaultDNSDomain {
		model.Network.ServiceDomain = ""
	}

	model.Bundle = result.Whole.Bundle
	model.Bundle.Name = model.Name + "-secrets-bundle"
	model.Bundle.Namespace = model.Namespace

	config := &bootstrapv1.TalosClusterConfig{TypeMeta: TypeOf(bootstrapv1.GroupVersion, machineconfig.KindTalosClusterConfig), ObjectMeta: model.Meta(model.Name)}
	config.Spec.ClusterName = model.Name
	config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: model.Bundle.Name}

	if result.Cluster.Name != model.Name {
		config.Spec.Identity.Name = result.Cluster.Name
	}

	if result.Whole.Endpoint != apiendpoint.URL(model.Endpoint) {
		config.Spec.Identity.Endpoint = result.Whole.Endpoint
	}

	model.ClusterConfig = config
}

func (model *Model) checkKubernetes() error {
	first := model.Members[0]

	for _, m := range withRole(model.Members, true) {
		if m.Kubernetes.String() != first.Kubernetes.String() {
			return m.errorf("has Kubernetes %s, and %s has %s: finish the upgrade of the control plane first", m.Kubernetes, first.Source, first.Kubernetes)
		}
	}

	return nil
}

// Meta returns the metadata of an object in the cluster's namespace.
func (model *Model) Meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Namespace: model.Namespace}
}

// movableMeta returns the metadata of an object that has no owner, and that clusterctl move is to include.
func (model *Model) movableMeta(name string) metav1.ObjectMeta {
	meta := model.Meta(name)
	meta.Labels = map[string]string{clusterctlv1.ClusterctlMoveLabel: ""}

	return meta
}

// TypeOf returns the type of an object.
func TypeOf(version schema.GroupVersion, kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: version.String(), Kind: kind}
}

func (model *Model) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(model.Notes, note) {
		model.Notes = append(model.Notes, note)
	}
}
