// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"net"
	"strings"
	"testing/synctest"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The methods in this file are a user's actions. A prefix selects Machines by name.

// Selector returns the label selector for a prefix.
func (c *Cluster) Selector(prefix string) *metav1.LabelSelector {
	requirement := metav1.LabelSelectorRequirement{Key: nameLabel, Operator: metav1.LabelSelectorOpIn}
	for _, node := range c.Nodes(prefix) {
		requirement.Values = append(requirement.Values, node.Name())
	}

	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{requirement}}
}

// SetTalos pins the Talos version of some Machines, and returns all others to the cluster's.
func (c *Cluster) SetTalos(prefix, talosVersion string) {
	Edit(c, ClusterName, &bootstrapv1.TalosClusterConfig{}, func(config *bootstrapv1.TalosClusterConfig) {
		config.Spec.Talos.Pools = []bootstrapv1.TalosPool{{Name: "pool", MachineSelector: c.Selector(prefix), Version: talosVersion}}
	})
}

// overriddenRules would reject the harmful patches before they reach a node.
const overriddenRules = "component-config,endpoint-port,endpoint-vip,firewall,kubelet-sysctl,kubeprism,token-issuer"

// NewPatch returns a TalosConfigPatch with documents in YAML.
func (c *Cluster) NewPatch(name, prefix string, documents ...string) *bootstrapv1.TalosConfigPatch {
	patch := &bootstrapv1.TalosConfigPatch{ObjectMeta: c.meta(name)}
	patch.Annotations = map[string]string{bootstrapv1.AllowAnnotation: overriddenRules}
	patch.Spec.ClusterName = ClusterName
	patch.Spec.Layer = bootstrapv1.PatchLayerMachine
	patch.Spec.MachineSelector = c.Selector(prefix)
	Must(yaml.UnmarshalStrict([]byte("["+strings.Join(documents, ", ")+"]"), &patch.Spec.Documents))

	return patch
}

// Patch creates a TalosConfigPatch.
func (c *Cluster) Patch(name, prefix string, documents ...string) {
	c.Create(c.NewPatch(name, prefix, documents...))
}

// DeletePatch deletes a TalosConfigPatch.
func (c *Cluster) DeletePatch(name string) {
	Must(c.API.Delete(c.Ctx, &bootstrapv1.TalosConfigPatch{ObjectMeta: c.meta(name)}))
}

// EditControlPlane changes the TalosControlPlane.
func (c *Cluster) EditControlPlane(change func(*controlplanev1.TalosControlPlane)) {
	Edit(c, ClusterName, &controlplanev1.TalosControlPlane{}, change)
}

// Configure changes spec.nodeOperations.
func (c *Cluster) Configure(change func(*controlplanev1.NodeOperationsSpec)) {
	c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) { change(&tcp.Spec.NodeOperations) })
}

// EditMachines changes Machines.
func (c *Cluster) EditMachines(prefix string, change func(*clusterv1.Machine)) {
	for _, node := range c.Nodes(prefix) {
		Edit(c, node.Name(), &clusterv1.Machine{}, change)
	}
}

// Annotate sets an annotation on Machines.
func (c *Cluster) Annotate(prefix, key, value string) {
	c.EditMachines(prefix, func(m *clusterv1.Machine) { metav1.SetMetaDataAnnotation(&m.ObjectMeta, key, value) })
}

// Request changes the spec of TalosNodes as the user Operator, and does the work of the webhook.
func (c *Cluster) Request(prefix string, change func(*controlplanev1.TalosNodeSpec)) {
	for _, node := range c.Nodes(prefix) {
		c.request(node.Name(), change)
	}
}

// Operator is the user who makes the requests.
const Operator = "on-call"

func (c *Cluster) request(name string, change func(*controlplanev1.TalosNodeSpec)) {
	Must(client.IgnoreAlreadyExists(c.API.Create(c.Ctx, delivery.NewNode(Get(c, ClusterName, &clusterv1.Cluster{}), c.Machine(name)))))

	Edit(c, name, &controlplanev1.TalosNode{}, func(node *controlplanev1.TalosNode) {
		before := node.Spec
		change(&node.Spec)
		node.Spec.RequestedBy = delivery.Requesters(&before, &node.Spec, Operator)
	})

	// An executor that waits at the breakpoint is to find the request delivered.
	if b := c.breakpoint.Load(); b != nil && b.isReached() {
		synctest.Wait()
	}
}

// RequestReboot requests a new reboot.
func (c *Cluster) RequestReboot(prefix string) {
	c.Request(prefix, func(spec *controlplanev1.TalosNodeSpec) { spec.Reboot = time.Now().Format(time.TimeOnly) })
}

// Abort aborts the running operations.
func (c *Cluster) Abort(prefix string) {
	c.Request(prefix, func(spec *controlplanev1.TalosNodeSpec) { spec.Abort = time.Now().Format(time.StampNano) })
}

// Retry retries the failed operations.
func (c *Cluster) Retry() {
	machines := c.Machines()

	for i := range machines {
		if m := &machines[i]; metav1.HasAnnotation(m.ObjectMeta, controlplanev1.OperationFailedAnnotation) {
			c.request(m.Name, func(spec *controlplanev1.TalosNodeSpec) { spec.Retry = time.Now().Format(time.StampNano) })
		}
	}
}

// Lock sets the lock label.
func (c *Cluster) Lock(prefix string) {
	c.EditMachines(prefix, func(m *clusterv1.Machine) { m.Labels[controlplanev1.LockLabel] = "" })
}

// Unlock removes the lock label.
func (c *Cluster) Unlock(prefix string) {
	c.EditMachines(prefix, func(m *clusterv1.Machine) { delete(m.Labels, controlplanev1.LockLabel) })
}

// DeleteMachine deletes a Machine. As in the API server, that increments its generation.
func (c *Cluster) DeleteMachine(name string) {
	Must(c.API.Delete(c.Ctx, c.Machine(name)))
	c.EditMachines(name, func(m *clusterv1.Machine) { m.Generation++ })
}

// SetFaults spares the node's kubelet a restart if nothing changes.
func SetFaults(node *talossim.Node, faults talossim.Faults) {
	if node.Faults() != faults {
		node.SetFaults(faults)
	}
}

// Repair ends the injected faults of the nodes and of the network.
func (c *Cluster) Repair() {
	c.Network.EndpointDown.Store(false)
	c.Network.rejects.Store(nil)

	for _, node := range c.World.Nodes() {
		SetFaults(node, talossim.Faults{})
		Must(node.PowerOn(c.Ctx))
	}
}

// Talosctl calls a node as an administrator.
func (c *Cluster) Talosctl(name string, call func(machineapi.MachineServiceClient) error) {
	c.Audit.lastByHand = time.Now()

	c.Audit.byHand.Store(true)
	defer c.Audit.byHand.Store(false)

	conn := c.dialTalos(name)
	Must(errors.Join(call(machineapi.NewMachineServiceClient(conn)), conn.Close()))
}

func (c *Cluster) dialTalos(name string) *grpc.ClientConn {
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: stdx509.NewCertPool(), Certificates: []tls.Certificate{*clientPair(Bundle().Certs.OS, "os:admin").Certificate},
	}
	config.RootCAs.AppendCertsFromPEM(Bundle().Certs.OS.Crt)

	return nodeopstest.Must(grpc.NewClient("passthrough:///"+c.Node(name).Address()+":50000", grpc.WithTransportCredentials(credentials.NewTLS(config)),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return c.Network.DialContext(ctx, "tcp", address)
		})))
}

// ApplyByHand applies a machine config without a reboot.
func (c *Cluster) ApplyByHand(name string, config []byte) {
	c.Talosctl(name, func(api machineapi.MachineServiceClient) error {
		_, err := api.ApplyConfiguration(c.Ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})

		return err
	})
}

// InDefault returns the metadata of an object in the workload cluster, with its name as the label app.
func InDefault(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{"app": name}}
}

// appOn names the pod that a worker starts with. Nothing recreates it after a drain.
func appOn(node string) string { return "app-" + node }

// AddPod creates a pod on a node.
func (c *Cluster) AddPod(name, node string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: InDefault(name), Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: name, Image: name}}}}
	Must(c.Kubernetes.Create(c.Ctx, pod))

	return pod
}

// HasPod reports whether a pod from AddPod still exists.
func (c *Cluster) HasPod(name string) bool {
	return c.Kubernetes.Get(c.Ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: name}, &corev1.Pod{}) == nil
}

// BlockDrain gives a node a pod whose PodDisruptionBudget allows no eviction.
func (c *Cluster) BlockDrain(node string) (unblock func()) {
	pod := c.AddPod("guarded-"+node, node)
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: InDefault(pod.Name), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: pod.Labels},
	}}
	Must(c.Kubernetes.Create(c.Ctx, budget))
	c.RunFor(2 * Tick) // a pending pod is evicted regardless

	return func() { Must(c.Kubernetes.Delete(c.Ctx, budget)) }
}
