// SPDX-License-Identifier: Apache-2.0

package oldproviders

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// configSpec is the spec of a TalosConfig.
type configSpec struct {
	GenerateType     string                  `json:"generateType"`
	TalosVersion     string                  `json:"talosVersion"`
	Data             string                  `json:"data"`
	ConfigPatches    json.RawMessage         `json:"configPatches"`
	StrategicPatches []string                `json:"strategicPatches"`
	Hostname         struct{ Source string } `json:"hostname"`
}

// reconcileConfig writes a TalosConfig's bootstrap data, once, and afterwards the Cluster's talosconfig.
func (p *Providers) reconcileConfig(ctx context.Context, cluster *clusterv1.Cluster, config *unstructured.Unstructured) error {
	machine, err := util.GetOwnerMachine(ctx, p.Client, metav1.ObjectMeta{Namespace: config.GetNamespace(), OwnerReferences: config.GetOwnerReferences()})
	if machine == nil {
		return err
	}

	var spec configSpec
	if err := util.UnstructuredUnmarshalField(config, &spec, "spec"); err != nil {
		return err
	}

	data := []byte(spec.Data)
	ofCluster := metav1.NewControllerRef(cluster, clusterv1.GroupVersion.WithKind("Cluster"))

	if ready, _, _ := unstructured.NestedBool(config.Object, "status", "ready"); ready {
		return p.writeTalosconfig(ctx, &spec, ofCluster)
	}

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

	ca := p.Generator.Bundle.Certs.K8s
	name := machine.Name + "-bootstrap-data"

	return errors.Join(
		p.createSecret(ctx, cluster.Name+"-ca", ofCluster, map[string][]byte{"tls.crt": ca.Crt, "tls.key": ca.Key}),
		p.createSecret(ctx, name, metav1.NewControllerRef(config, Config), map[string][]byte{"value": data}),
		p.setStatus(ctx, config, map[string]any{"ready": true, "dataSecretName": name}))
}

// writeTalosconfig overwrites the Secret that Ichor also maintains.
func (p *Providers) writeTalosconfig(ctx context.Context, spec *configSpec, owner *metav1.OwnerReference) error {
	if spec.GenerateType != "controlplane" {
		return nil
	}

	talosconfig, err := p.Generator.Talosconfig(role.Admin)
	if err != nil {
		return err
	}

	encoded, err := talosconfig.Bytes()
	if err != nil {
		return err
	}

	name := p.Cluster.Name + "-talosconfig"
	data := map[string][]byte{"talosconfig": encoded}

	stored := &corev1.Secret{}
	if p.Client.Get(ctx, client.ObjectKey{Namespace: p.Cluster.Namespace, Name: name}, stored) != nil {
		return p.createSecret(ctx, name, owner, data)
	}

	stored.Data = data

	return p.Client.Update(ctx, stored)
}

// generate chooses the form of the hostname by talosVersion. A HostnameConfig overrides the user's patches, and they
// override the legacy field.
func (p *Providers) generate(machine *clusterv1.Machine, spec *configSpec) ([]byte, error) {
	patches := spec.StrategicPatches
	if spec.ConfigPatches != nil {
		patches = slices.Insert(patches, 0, string(spec.ConfigPatches))
	}

	talos, _ := semver.ParseTolerant(spec.TalosVersion) // An invalid version counts as an old one.

	switch name := map[string]string{"MachineName": machine.Name, "InfrastructureName": machine.Spec.InfrastructureRef.Name}[spec.Hostname.Source]; {
	case name == "":
	case talos.Minor >= 12:
		patches = append(patches, "{apiVersion: v1alpha1, kind: HostnameConfig, auto: 'off', hostname: "+name+"}")
	default:
		patches = slices.Insert(patches, 0, "machine: {network: {hostname: "+name+"}}")
	}

	return p.Generator.Config(spec.GenerateType == "controlplane", patches...)
}
