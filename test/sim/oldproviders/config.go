// SPDX-License-Identifier: Apache-2.0

package oldproviders

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/internal/secrets"
)

// configSpec is the spec of a TalosConfig.
type configSpec struct {
	GenerateType     string                  `json:"generateType"`
	Data             string                  `json:"data"`
	ConfigPatches    json.RawMessage         `json:"configPatches"`
	StrategicPatches []string                `json:"strategicPatches"`
	Hostname         struct{ Source string } `json:"hostname"`
}

// reconcileConfig writes a TalosConfig's bootstrap data, once.
func (p *Providers) reconcileConfig(ctx context.Context, cluster *clusterv1.Cluster, config *unstructured.Unstructured) error {
	machine, err := util.GetOwnerMachine(ctx, p.Client, metav1.ObjectMeta{Namespace: config.GetNamespace(), OwnerReferences: config.GetOwnerReferences()})
	if ready, _, _ := unstructured.NestedBool(config.Object, "status", "ready"); ready || machine == nil {
		return err
	}

	var spec configSpec
	if err := util.UnstructuredUnmarshalField(config, &spec, "spec"); err != nil {
		return err
	}

	data := []byte(spec.Data)
	ofCluster := metav1.NewControllerRef(cluster, clusterv1.GroupVersion.WithKind("Cluster"))

	if spec.GenerateType != "none" {
		bundle, encodeErr := secrets.Encode(p.Generator.Bundle)
		data, err = p.generate(machine, &spec)

		if err := errors.Join(err, encodeErr, p.createSecret(ctx, cluster.Name+"-talos", ofCluster, map[string][]byte{"bundle": bundle})); err != nil {
			return err
		}
	}

	if _, err := configloader.NewFromBytes(data); err != nil {
		return err
	}

	ca, name := p.Generator.Bundle.Certs.K8s, machine.Name+"-bootstrap-data"

	return errors.Join(
		p.createSecret(ctx, cluster.Name+"-ca", ofCluster, map[string][]byte{"tls.crt": ca.Crt, "tls.key": ca.Key}),
		p.createSecret(ctx, name, metav1.NewControllerRef(config, Config), map[string][]byte{"value": data}),
		p.setStatus(ctx, config, map[string]any{"ready": true, "dataSecretName": name}))
}

func (p *Providers) generate(machine *clusterv1.Machine, spec *configSpec) ([]byte, error) {
	var patches []string

	switch name := map[string]string{"MachineName": machine.Name, "InfrastructureName": machine.Spec.InfrastructureRef.Name}[spec.Hostname.Source]; {
	case name == "":
	case p.Generator.Contract.Minor >= 12:
		patches = append(patches, "{apiVersion: v1alpha1, kind: HostnameConfig, auto: 'off', hostname: "+name+"}")
	default:
		patches = append(patches, "machine: {network: {hostname: "+name+"}}")
	}

	if spec.ConfigPatches != nil {
		patches = append(patches, string(spec.ConfigPatches))
	}

	return p.Generator.Config(spec.GenerateType == "controlplane", append(patches, spec.StrategicPatches...)...)
}
