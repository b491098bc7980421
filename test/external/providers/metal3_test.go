// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package providers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/template"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

const (
	// hostCount leaves one spare host for rollouts, which must therefore reuse hosts.
	hostCount = 6

	pausedAnnotation = "baremetalhost.metal3.io/paused"
	statusAnnotation = "baremetalhost.metal3.io/status"

	// The label makes clusterctl move a host that no Machine uses.
	hostManifest = `
apiVersion: metal3.io/v1alpha1
kind: BareMetalHost
metadata: {name: %s, labels: {clusterctl.cluster.x-k8s.io/move-hierarchy: ""}}
spec: {online: false}`
)

// metal3 fakes baremetal-operator 0.13.2 and Ironic.
type metal3 struct {
	*hardware

	namespace string
	hosts     map[string]*host
}

// host has the fields that Talos reads from a config drive. Source: Talos, platform/openstack, ParseMetadata.
type host struct {
	InstanceID string `json:"uuid"`
	Hostname   string `json:"hostname"`

	address string
}

func startMetal3(c *cluster) infrastructure {
	m := &metal3{hardware: c.hardware, namespace: c.Namespace, hosts: map[string]*host{}}

	for i := range hostCount {
		name := fmt.Sprint("host-", i)
		m.hosts[name] = &host{address: address(i)}
		c.create(c.decode(fmt.Sprintf(hostManifest, name))...)
	}

	c.variables = append(c.variables,
		"IMAGE_URL="+c.factory.URL+"/talos.qcow2", "IMAGE_CHECKSUM="+strings.Repeat("a", 64), "TALOS_CCM_URL="+c.factory.URL+"/ccm.yaml")

	return m
}

func (m *metal3) sync(ctx context.Context, api client.Client) error {
	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "metal3.io/v1alpha1", "kind": "BareMetalHostList"}}
	err := api.List(ctx, list, client.InNamespace(m.namespace))

	for _, object := range list.Items {
		if _, paused := object.GetAnnotations()[pausedAnnotation]; !paused {
			err = errors.Join(err, m.reconcile(ctx, api, &object))
		}
	}

	return err
}

// reconcile advances a host by one state. Source: baremetal-operator, reconcileHostData and hostStateMachine.
func (m *metal3) reconcile(ctx context.Context, api client.Client, object *unstructured.Unstructured) (err error) {
	h := m.hosts[object.GetName()]
	saved := object.GetAnnotations()[statusAnnotation]
	state, _, _ := unstructured.NestedString(object.Object, "status", "provisioning", "state")
	image, _, _ := unstructured.NestedString(object.Object, "spec", "image", "url")
	online, _, _ := unstructured.NestedBool(object.Object, "spec", "online")

	switch {
	case state == "" && saved != "": // after a move
		var status map[string]any

		err = json.Unmarshal([]byte(saved), &status)
		state, _, _ = unstructured.NestedString(status, "provisioning", "state")
	case saved != "":
		unstructured.RemoveNestedField(object.Object, "metadata", "annotations", statusAnnotation)

		return api.Update(ctx, object)
	case state == "", state == "deprovisioning":
		state = "available"
		err = m.clean(h)
	case state == "available" && image != "" && online:
		state = "provisioning"
	case state != "available" && image == "":
		state = "deprovisioning"
	case state == "provisioning":
		state = "provisioned"
		err = m.provision(ctx, api, object, h)
	default:
		return nil
	}

	if err != nil {
		return err
	}

	object.Object["status"] = map[string]any{
		"errorCount": 0, "errorMessage": "", "operationalStatus": "OK", "poweredOn": state == "provisioned",
		"provisioning": map[string]any{"ID": object.GetName(), "state": state},
		"hardware":     map[string]any{"nics": []any{map[string]any{"name": "eth0", "ip": h.address}}},
	}

	return api.Status().Update(ctx, object)
}

func (m *metal3) clean(h *host) error {
	if node := m.node(h.Hostname); node != nil {
		return node.Destroy()
	}

	return nil
}

// provision boots from a config drive. Source: baremetal-operator, getConfigDrive and hostConfigData.getSecretData.
func (m *metal3) provision(ctx context.Context, api client.Client, object *unstructured.Unstructured, h *host) error {
	if m.node(h.Hostname) != nil {
		return nil // Only the status update failed.
	}

	drive := map[string][]byte{}

	for _, key := range []string{"userData", "metaData"} {
		name, _, _ := unstructured.NestedString(object.Object, "spec", key, "name")

		secret := &corev1.Secret{}
		if err := api.Get(ctx, client.ObjectKey{Namespace: m.namespace, Name: name}, secret); err != nil {
			return fmt.Errorf("%s of %s: %w", key, object.GetName(), err)
		}

		if drive[key] = secret.Data[key]; drive[key] == nil {
			drive[key] = secret.Data["value"]
		}
	}

	h.InstanceID = string(object.GetUID())
	if err := yaml.Unmarshal(drive["metaData"], h); err != nil {
		return err
	}

	return m.boot(ctx, h.Hostname, h.address, drive["userData"])
}

// providerID evaluates the transformation that the template has installed. Source: talos-cloud-controller-manager,
// InstanceMetadata.
func (m *metal3) providerID(ctx context.Context, workload client.Client, node string) (string, error) {
	var config struct {
		Transformations [1]struct{ PlatformMetadata map[string]string }
	}

	installed := &corev1.ConfigMap{}
	if err := workload.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "talos-cloud-controller-manager"}, installed); err != nil {
		return "", err
	}

	if err := yaml.Unmarshal([]byte(installed.Data["ccm-config.yaml"]), &config); err != nil {
		return "", err
	}

	format, err := template.New("").Parse(config.Transformations[0].PlatformMetadata["ProviderID"])
	if err != nil {
		return "", err
	}

	for _, h := range m.hosts {
		if h.Hostname == node {
			var id strings.Builder

			err := format.Execute(&id, h)

			return id.String(), err
		}
	}

	return "", fmt.Errorf("no host runs Node %s", node)
}
