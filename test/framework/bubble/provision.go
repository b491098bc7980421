// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"context"
	stdx509 "crypto/x509"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/crypto/x509"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// This file does the work of Cluster API, and of the bootstrap, control-plane and infrastructure providers.

// nameLabel lets patches and pools select Machines by name.
const nameLabel = "name"

// Create creates objects in the management cluster. All have the same creation time, so Machines are ordered by name.
func (c *Cluster) Create(objects ...client.Object) {
	for _, object := range objects {
		object.SetNamespace(c.Namespace)
		object.SetUID(uuid.NewUUID())
		object.SetGeneration(1)
		object.SetCreationTimestamp(metav1.NewTime(CertificateTime))
		Must(c.API.Create(c.Ctx, object))
	}
}

// Edit changes an object of the management cluster. A TalosControlPlane then counts as observed.
func Edit[T client.Object](c *Cluster, name string, object T, change func(T)) {
	edit(c, name, object, change, func() {
		if tcp, ok := any(object).(*controlplanev1.TalosControlPlane); ok {
			tcp.Status.ObservedGeneration = tcp.Generation
		}
	})
}

// edit increments the generation if the spec changes, as the API server does, and then lets observe change the status.
func edit[T client.Object](c *Cluster, name string, object T, change func(T), observe func()) {
	spec := func(object client.Object) any {
		return nodeopstest.Must(runtime.DefaultUnstructuredConverter.ToUnstructured(object))["spec"]
	}

	before := Get(c, name, object).DeepCopyObject().(client.Object)
	change(object)

	if !reflect.DeepEqual(spec(before), spec(object)) {
		object.SetGeneration(object.GetGeneration() + 1)
	}

	observe()
	Must(c.API.Patch(c.Ctx, object, client.MergeFrom(before)))
}

func (c *Cluster) provision(s Shape) {
	s.ControlPlanes = max(s.ControlPlanes, 1)
	s.Talos = cmp.Or(s.Talos, TalosFirst)
	c.disks = s.Disks
	c.uki = s.UKI
	c.createCluster(s)

	for i := range s.ControlPlanes {
		c.CreateMachine(fmt.Sprint("cp", i+1), s.Talos)
	}

	for i := range s.Workers {
		c.CreateMachine(fmt.Sprint("w", i+1), s.Talos)
	}

	if s.ControlPlanes > 1 {
		c.Patch("vip", "cp", "{kind: Layer2VIPConfig, layer2VIPConfig: {link: eth0, name: "+EndpointHost+"}}")
	}

	if s.Prepare != nil {
		s.Prepare(c)
	}

	c.startNodes()

	for _, node := range c.Nodes("cp") {
		c.Annotate(node.Name(), controlplanev1.EtcdMembersAnnotation, etcd.MemberID(node.EtcdMemberID()).String())
	}

	for _, node := range c.Nodes("w") {
		c.AddPod(appOn(node.Name()), node.Name())
	}

	c.EachTick(c.syncMachines)
	c.RunUntil("all nodes have joined", func() bool {
		return !slices.ContainsFunc(c.Machines(), func(m clusterv1.Machine) bool { return !m.Status.NodeRef.IsDefined() })
	})
}

func (c *Cluster) startNodes() {
	c.Boot(c.Node("cp1"))
	c.Talosctl("cp1", func(api machineapi.MachineServiceClient) error {
		_, err := api.Bootstrap(c.Ctx, &machineapi.BootstrapRequest{})

		return err
	})
	c.RunUntil("an API server runs", c.Node("cp1").ServesAPI)

	// The nodes join one by one, so that the order of etcd's members and of the virtual IP's holders is fixed.
	for _, node := range c.World.Nodes()[1:] {
		c.Boot(node)
		c.RunUntil(node.Name()+" is ready", func() bool { return node.State() == talossim.NodeReady })
	}
}

func (c *Cluster) createCluster(s Shape) {
	object := &clusterv1.Cluster{ObjectMeta: c.meta(ClusterName)}
	object.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: EndpointHost, Port: 6443}
	object.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: ClusterName}

	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: c.meta(ClusterName)}
	config.Spec.ClusterName = ClusterName
	config.Spec.Talos.Version = s.Talos

	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: c.meta(ClusterName)}
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
	tcp.Spec.Version = kubernetesFirst
	tcp.Spec.Replicas = new(int32(s.ControlPlanes))
	tcp.Status.Version = kubernetesFirst
	tcp.Status.ObservedGeneration = 1
	tcp.Status.Initialization.ControlPlaneInitialized = new(true)
	conditions.Set(tcp, metav1.Condition{Type: controlplanev1.InitializedCondition, Status: metav1.ConditionTrue})

	spec := &tcp.Spec.NodeOperations
	spec.ReadyTimeoutSeconds = TimeoutSeconds
	spec.Drain.TimeoutSeconds = TimeoutSeconds
	spec.AllowDowntime = new(s.ControlPlanes == 1)

	c.Create(object, config, tcp)
	c.Create(nodeopstest.Must(secrets.BundleSecret(object, Bundle(), version.Contract{})), c.kubeconfigSecret())
}

// clientPair issues an ECDSA or Ed25519 client certificate.
func clientPair(issuer *x509.PEMEncodedCertificateAndKey, group string) *x509.KeyPair {
	ca := nodeopstest.Must(x509.NewCertificateAuthorityFromCertificateAndKey(issuer))

	return nodeopstest.Must(x509.NewKeyPair(ca, x509.CommonName("admin"), x509.Organization(group), x509.NotAfter(time.Now().Add(24*time.Hour)),
		x509.KeyUsage(stdx509.KeyUsageDigitalSignature), x509.ExtKeyUsage([]stdx509.ExtKeyUsage{stdx509.ExtKeyUsageClientAuth})))
}

func (c *Cluster) kubeconfigSecret() *corev1.Secret {
	pair := clientPair(Bundle().Certs.K8s, "system:masters")
	content := nodeopstest.Must(clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{ClusterName: {Server: "https://" + endpointAddress, CertificateAuthorityData: Bundle().Certs.K8s.Crt}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"admin": {ClientCertificateData: pair.CrtPEM, ClientKeyData: pair.KeyPEM}},
		Contexts:       map[string]*clientcmdapi.Context{"admin": {Cluster: ClusterName, AuthInfo: "admin"}},
		CurrentContext: "admin",
	}))

	return &corev1.Secret{ObjectMeta: c.meta(ClusterName + "-kubeconfig"), Data: map[string][]byte{"value": content}}
}

// CreateMachine returns the Machine's node, which is still off.
func (c *Cluster) CreateMachine(name, talosVersion string) *talossim.Node {
	node := nodeopstest.Must(c.World.NewNode(talossim.NodeOptions{Name: name, Image: "ghcr.io/siderolabs/installer:" + talosVersion, Disks: c.disks[name], UKI: c.uki}))
	node.OnCall(func(_ context.Context, method string, request any) { c.Audit.checkCall(node, method, request) })

	config := &bootstrapv1.TalosConfig{ObjectMeta: c.meta(name)}
	config.Status.ConfigContract = nodeopstest.Must(version.ParseTalos(talosVersion)).Contract().String()

	machine := &clusterv1.Machine{ObjectMeta: c.meta(name)}
	machine.Labels[nameLabel] = name
	machine.Finalizers = []string{clusterv1.MachineFinalizer}
	machine.Spec.ClusterName = ClusterName
	machine.Spec.Version = kubernetesFirst
	machine.Spec.ProviderID = name
	machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: "TalosConfig", Name: name}
	machine.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: node.Address()}}

	if strings.HasPrefix(name, "cp") {
		machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
		Must(ctrl.SetControllerReference(Get(c, ClusterName, &controlplanev1.TalosControlPlane{}), machine, scheme))
	}

	c.Create(machine)
	Must(ctrl.SetControllerReference(machine, config, scheme))
	c.Create(config)

	return node
}

// Boot renders a node's config, and powers it on.
func (c *Cluster) Boot(node *talossim.Node) {
	node.SetUserData(nodeopstest.Must(machineconfig.Render(c.inputOf(c.Machine(node.Name())))).Bytes)
	Must(node.PowerOn(c.Ctx))
}

// inputOf reads what a Machine's config is rendered from.
func (c *Cluster) inputOf(machine *clusterv1.Machine) machineconfig.Input {
	reader := inputs.NewReader(c.API, c.API, c.API)
	seen := nodeopstest.Must(reader.Observe(c.Ctx, inputs.Subject{
		TalosConfig: Get(c, machine.Name, &bootstrapv1.TalosConfig{}), Cluster: Get(c, ClusterName, &clusterv1.Cluster{}),
		Owner: machine, Machine: machineconfig.NewMachine(machine),
	}))

	input := nodeopstest.Must(seen.Resolve(reader.Live(c.Ctx, c.Namespace)))
	input.Bundle = Bundle()
	input.Contract = nodeopstest.Must(seen.Contract(""))
	input.Descriptive = true // A test may start a node with a harmful config.

	return input
}

// syncMachines copies the state of the Nodes to their Machines, and removes deleted Machines that no hook holds.
func (c *Cluster) syncMachines() {
	nodes := &corev1.NodeList{}
	Must(c.Kubernetes.List(c.Ctx, nodes))

	for _, machine := range c.Machines() {
		i := slices.IndexFunc(nodes.Items, func(node corev1.Node) bool { return node.Name == machine.Name })
		if i < 0 {
			continue
		}

		node := &nodes.Items[i]
		changed := machine.DeepCopy()
		changed.Status.NodeRef.Name = node.Name
		changed.Status.NodeInfo = &node.Status.NodeInfo

		ready := metav1.Condition{Type: clusterv1.MachineNodeReadyCondition, Status: metav1.ConditionFalse}
		if health.NodeReady(node) {
			ready.Status = metav1.ConditionTrue
		}

		conditions.Set(changed, ready)

		held := annotations.HasWithPrefix(clusterv1.PreDrainDeleteHookAnnotationPrefix, machine.Annotations) ||
			annotations.HasWithPrefix(clusterv1.PreTerminateDeleteHookAnnotationPrefix, machine.Annotations)

		if !machine.DeletionTimestamp.IsZero() && !held {
			Must(errors.Join(c.Node(node.Name).Destroy(), c.Kubernetes.Delete(c.Ctx, node)))

			changed.Finalizers = nil
		}

		if !equality.Semantic.DeepEqual(&machine, changed) {
			Must(client.IgnoreNotFound(c.API.Patch(c.Ctx, changed, client.MergeFrom(&machine))))
		}
	}
}
